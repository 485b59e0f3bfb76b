// Closing channels and the connection so that the broker keeps the settlements that were sent.
#include <taskwire/proto/connection.hpp>

#include <algorithm>
#include <cassert>
#include <limits>
#include <utility>

namespace taskwire::proto {
namespace {

constexpr auto success_code = static_cast<std::uint16_t>(reply_code::reply_success);
constexpr std::string_view goodbye = "bye";

} // namespace

void connection::set_quorum_possible(channel_id where, bool is_possible) {
    if (auto* target = find_usable(where))
        target->is_quorum_possible = is_possible;
}

void connection::set_close_barrier(channel_id where, close_barrier barrier) {
    if (auto* target = find_usable(where))
        target->barrier = barrier;
}

void connection::expect_crossing_deliveries(channel_id where) {
    if (auto* target = find_usable(where)) {
        release_delayed_acks(*target);
        target->pending.on_crossing_cancel(target->used_prefetch());
    }
}

bool connection::needs_commit_wait(channel_id where, time_point now) const {
    const auto* target = find_usable(where);
    return target != nullptr && target->is_quorum_possible && target->pending.may_be_held_back() &&
           now < target->quiet_at(now);
}

/// Requeues the unseen deliveries without costing them an attempt. The deliveries that the program
/// has seen get a basic.reject first, which counts as a failure, as the close would. The single
/// basic.nack that follows does not count, and with tag 0 it includes the deliveries that are still
/// in flight. A consumer whose consume-ok is outstanding is cancelled, with another nack, only when
/// that reply arrives: an earlier cancel can crash the broker's channel.
/// *Source*: RabbitMQ 4.3, rabbit_channel.erl, basic.nack, basic.reject and cancel_consumer.
void connection::requeue_unseen(channel_id where, std::uint64_t last_seen_tag, bool may_cancel,
                                time_point now) {
    auto* const target = find_usable(where);
    if (target == nullptr || !target->is_quorum_possible ||
        target->mode == channel_mode::transaction)
        return;
    const bool is_subscribing = target->awaits(spec::basic::consume::id);
    if (is_subscribing && !may_cancel)
        return;
    release_delayed_acks(*target);
    if (target->newest_consumer() && !may_cancel && !target->must_cancel_at_close())
        return;
    const bool is_active = now < target->quiet_at(now);
    const auto unsettled_count = target->unacknowledged.outstanding();
    // Rejecting `forwarded_max` or more deliveries would make a commit_wait necessary. That is not
    // worth it for a delivery that may not even be in flight.
    const bool expects_more = target->has_consumers() && (is_active || unsettled_count != 0) &&
                              unsettled_count < pending_settlements::forwarded_max;
    if (target->unacknowledged.last_outstanding() <= last_seen_tag && !expects_more)
        return;

    // The queue may still send deliveries in response to the last settlements. The broker's channel
    // requeues them only if it is still alive, so close it before the connection.
    if (is_active && target->unacknowledged.last_opened() > unsettled_count)
        target->is_flushing = true;
    target->requeues_after_consume_ok = is_subscribing;
    cancel_consumers(*target);
    const auto send_now = [&](const auto& method) {
        target->pending.on_settlement();
        write(where.number, method);
    };
    while (const auto seen = target->unacknowledged.settle_up_to(last_seen_tag))
        for (std::uint64_t i = 0; i <= seen->last - seen->first; ++i)
            send_now(spec::basic::reject{seen->first + i, true});
    send_now(spec::basic::nack{0, true, true});
    target->unacknowledged.clear();
    note_activity(*target);
}

/// The cancels ask for no reply, because another request may be awaiting its own.
void connection::cancel_consumers(channel& where) {
    release_settlements(where);
    while (const auto tag = where.newest_consumer())
        cancel_no_wait(where.id, *tag);
}

/// Cancels the consumers if the broker could otherwise drop settlements that it holds back.
/// channel.close may follow at once, because the broker's channel processes the queue's commit
/// notification before it ends.
/// *Source*: RabbitMQ, rabbit_channel.erl, ready_for_close.
void connection::flush_settlements(channel& where) {
    release_settlements(where);
    if (where.must_cancel_at_close())
        cancel_consumers(where);
}

/// False if the channel can close now. The wait leaves half of `close_timeout` for the close-ok.
bool connection::begin_commit_wait(channel& where) {
    const auto now = deadlines_.now();
    if (!where.requeues_after_consume_ok &&
        (!needs_commit_wait(where.id, now) || where.awaits(spec::basic::consume::id)))
        return false;
    const auto latest = now + std::min(commit_wait::commit_time, options_.close_timeout / 2);
    // While the channel's own consumer is subscribed, the queue's counts cannot show the commit.
    const bool is_subscribed = where.newest_consumer() || where.requeues_after_consume_ok;
    if (where.newest_consumer() && where.barrier == close_barrier::standby)
        subscribe_as_standby(where);
    commit_wait wait{is_subscribed ? std::string{} : where.pending.queue(), now,
                     std::min(where.quiet_at(now), latest)};
    wait.limit(commit_wait_limit_);
    if (where.requeues_after_consume_ok)
        wait.requeue_after_consume_ok();
    if (where.awaits(spec::queue::declare::id))
        wait.skip_answer();
    commit_waits_.emplace(where.id.number, std::move(wait));
    where.is_flushing = true;
    return true;
}

/// Subscribes a second consumer as a barrier: its consume-ok ends the commit_wait. The new consumer
/// has the lowest priority, so it cannot displace the active one.
/// *Source*: RabbitMQ, rabbit_fifo.erl, update_consumer and activate_next_consumer.
void connection::subscribe_as_standby(channel& where) {
    const table last_in_line{{"x-priority", std::numeric_limits<std::int32_t>::min()}};
    if (const auto& queue = where.pending.queue(); !queue.empty())
        write(where.id.number, spec::basic::consume{.queue = queue, .arguments = last_in_line});
}

void connection::limit_commit_wait(channel_id where, time_point deadline) {
    if (where == root_.id)
        commit_wait_limit_ = std::min(commit_wait_limit_, deadline);
    for (auto& [number, wait] : commit_waits_)
        if (where == root_.id || (where.number == number && channels_.find(where) != nullptr))
            wait.limit(deadline);
}

void connection::advance_commit_waits() {
    const auto now = deadlines_.now();
    for (auto& [number, wait] : commit_waits_)
        if (wait.is_over(now))
            write(number, spec::channel::close{success_code, goodbye});
        else if (wait.is_check_due(now))
            write(number, wait.begin_check(now));
    std::erase_if(commit_waits_, [now](const auto& each) { return each.second.is_over(now); });
}

void connection::on_commit_wait_reply(std::uint16_t number, method_id method,
                                      std::string_view arguments) {
    const auto found = commit_waits_.find(number);
    if (found == commit_waits_.end())
        return;
    if (spec::basic::consume_ok consumer; method == consumer.id && decode(arguments, consumer)) {
        if (found->second.requeues_after_consume_ok()) {
            write_cancel_no_wait(number, consumer.consumer_tag);
            write(number, spec::basic::nack{0, true, true});
        }
        found->second.limit(deadlines_.now());
    } else if (spec::queue::declare_ok counts; method == counts.id && decode(arguments, counts)) {
        found->second.on_answer(counts, deadlines_.now());
    } else {
        return;
    }
    advance_commit_waits();
}

void connection::close_channel(channel_id where, time_point now) {
    deadlines_.pass(now);
    if (auto* target = find_usable(where))
        start_channel_close(*target, reply_code::reply_success, goodbye, {});
}

/// Waiting requests fail now; what the channel receives before close-ok is dropped.
void connection::start_channel_close(channel& where, reply_code code, std::string_view text,
                                     close_reason why) {
    assert(state_ == connection_state::open && where.accepts_commands());
    flush_settlements(where);
    if (!why.code && begin_commit_wait(where))
        advance_commit_waits();
    else
        write(where.id.number, spec::channel::close{static_cast<std::uint16_t>(code), text,
                                                    why.method.class_id, why.method.method_number});
    while (!where.requests.empty())
        fail(where.id, where.requests.pop_front().id, why.code ? why.code : errc::channel_closed);
    where.reason = std::move(why);
    where.reason.scope = close_scope::channel;
    where.state = channel_state::closing;
    where.incoming.end();
    deadlines_.expect_close_ok(where.id, saturating_cast(options_.close_timeout));
}

void connection::close(time_point now) {
    deadlines_.pass(now);
    switch (state_) {
    case connection_state::closing:
    case connection_state::closed:
        return;
    case connection_state::open:
        release_acks_due_by(never);
        channels_.for_each([this](const channel& each) {
            acknowledged_at_ = std::max(acknowledged_at_, each.acknowledged_at);
        });
        flush_channels();
        if (flushing_.empty())
            write(0, spec::connection::close{success_code, goodbye});
        return await_close_ok({});
    case connection_state::start:
    case connection_state::tune:
    case connection_state::open_ok:
        return hang_up({});
    }
}

/// Closes the channels that must end before connection.close, which would end the broker's channels
/// before they learn that the queue has committed. If any channel has a commit_wait, all other
/// consuming channels are closed too, so that they do not keep taking messages meanwhile.
void connection::flush_channels() {
    channels_.for_each([&](channel& each) {
        if (!each.accepts_commands())
            return;
        flush_settlements(each);
        begin_commit_wait(each);
    });
    channels_.for_each([&](channel& each) {
        const bool is_consuming = each.has_consumers() || each.awaits(spec::basic::consume::id);
        const bool ends_first = each.is_flushing || (is_consuming && !commit_waits_.empty());
        if (!ends_first || each.state == channel_state::dying || each.reported)
            return;
        if (each.accepts_commands() && !commit_waits_.contains(each.id.number))
            write(each.id.number, spec::channel::close{success_code, goodbye});
        flushing_.push_back(each.id.number);
    });
    advance_commit_waits();
}

void connection::on_method_while_closing(std::uint16_t number, method_id method) {
    if (method != spec::channel::close_ok::id && method != spec::channel::close::id)
        return;
    commit_waits_.erase(number);
    if (std::erase(flushing_, number) > 0 && flushing_.empty())
        write(0, spec::connection::close{success_code, goodbye});
}

/// `text` and the code's name must fit a short string together.
void connection::close_with_error(reply_code code, std::string_view text, method_id blamed,
                                  close_reason why) {
    commit_waits_.clear();
    channels_.for_each([this](channel& each) { release_settlements(each); });
    const auto full = std::string{to_string(code)}.append(" - ").append(text);
    write(0, spec::connection::close{static_cast<std::uint16_t>(code), full, blamed.class_id,
                                     blamed.method_number});
    if (state_ == connection_state::open) // else `close` is already waiting for close-ok
        await_close_ok(std::move(why));
}

void connection::await_close_ok(close_reason why) {
    assert(state_ == connection_state::open);
    why.scope = close_scope::connection;
    kill_channels(why);
    reason_ = std::move(why);
    state_ = connection_state::closing;
    deadlines_.begin_phase(saturating_cast(options_.close_timeout));
}

/// The error warns of redeliveries unless the broker must have read the last acknowledgement. The
/// broker has stopped reading when it was blocked, or at the earliest around the time of the last
/// bytes that it sent. `notice_time` allows for its stopping a little before those bytes arrived.
close_reason connection::close_timeout_reason(std::string_view method,
                                              time_point acknowledged_at) const {
    constexpr std::chrono::seconds notice_time{1};
    auto text = "the broker did not answer " + std::string{method};
    const auto stopped_at = blocked() ? blocked_at_ : deadlines_.last_received();
    if (saturating_add(acknowledged_at, notice_time) < stopped_at)
        return {errc::close_timed_out, std::move(text), false, {}};
    if (blocked())
        text = "a resource alarm keeps the broker from reading the last acknowledgements, so their "
               "messages may be delivered again; publish on another connection to avoid this";
    else
        text += ", so the messages of the last acknowledgements may be delivered again";
    return {errc::close_timed_out, std::move(text), false, spec::basic::ack::id};
}

} // namespace taskwire::proto

// The part of restoration that gives publishers and consumers their channels.
#include <taskwire/detail/recovery/restoration.hpp>

#include <utility>

#include <taskwire/proto/connection.hpp>

namespace taskwire::detail {
namespace {

client_event::recovered::failure consume_failure(const std::string& queue, close_reason reason) {
    return {"basic.consume " + queue, std::move(reason)};
}

failure silence_failure(const std::string& queue) {
    return failure_with(errc::request_timed_out,
                        "the node of queue '" + queue +
                            "' may be down; raise recovery.retry_refused_for to wait longer");
}

bool has_timed_out(const consumer_states::consumer& entry, const proto::connection& connection) {
    return connection.reason_of(entry.watched_channel).code == errc::request_timed_out;
}

/// True if a consumer is overdue, or has timed out since.
bool has_silent_consumer(consumer_states& consumers, const proto::connection& connection) {
    bool is_found = consumers.has(consumer_state::overdue);
    consumers.for_each([&](const consumer_states::consumer& entry) {
        is_found = is_found || has_timed_out(entry, connection);
    });
    return is_found;
}

} // namespace

// --- members come and go

/// True if a member can get a channel now. Otherwise it waits until the first pass has restored the
/// topology.
bool restoration::takes_members() const {
    return is_connected() && (phase_ != phase::topology || recovery_.is_established());
}

member_id restoration::add_publisher() {
    publishers_[++last_member_] = {};
    on_unbound(last_member_);
    return last_member_;
}

member_id restoration::add_consumer(std::string queue, bool heals_queue) {
    topology_.consumer_opened(queue);
    consumers_.add(++last_member_, std::move(queue)).heals_queue = heals_queue;
    on_unbound(last_member_);
    return last_member_;
}

void restoration::on_unbound(member_id id) {
    if (!takes_members())
        return;
    if (auto* entry = consumers_.find(id))
        open_consumer(*entry, state::joining);
    else
        push(restoration_action::open_publisher{id});
}

void restoration::on_begun(member_id id) {
    if (auto* entry = consumers_.find(id); entry != nullptr && !entry->is_closed) {
        entry->has_begun = true;
        topology_.consumer_began(entry->queue);
    }
}

/// The topology knows the last declared queue of a channel until the member has left that channel.
void restoration::on_member_request(member_id id, proto::channel_id channel) {
    const auto* entry = consumers_.find(id);
    if (!publishers_.contains(id) && (entry == nullptr || entry->is_closed))
        return topology_.forget_channel(channel);
    const auto [known, is_new] = request_channels_.try_emplace(id, channel);
    if (known->second != channel)
        topology_.forget_channel(std::exchange(known->second, channel));
}

void restoration::on_ended(member_id id, time_point now) {
    if (const auto known = request_channels_.extract(id))
        topology_.forget_channel(known.mapped());
    publishers_.erase(id);
    auto* entry = consumers_.find(id);
    if (entry == nullptr)
        return;
    if (std::exchange(entry->has_begun, false))
        topology_.consumer_ended(entry->queue);
    if (!std::exchange(entry->is_closed, true))
        topology_.consumer_closed(entry->queue, !entry->is_new, now);
    const state last = entry->state;
    const bool awaits_answer = last == state::starting || last == state::watched ||
                               last == state::overdue || last == state::joining;
    // A consumer that was put off stays until the next pass, which ends with the `completed` event.
    if (!awaits_answer && last != state::put_off)
        consumers_.erase(*entry);
}

// --- the pass

void restoration::restore_members(time_point now) {
    phase_ = phase::members;
    if (!pass_.only_refused) {
        for (const auto& [id, entry] : publishers_) {
            awaited_publishers_.insert(id);
            push(restoration_action::open_publisher{id});
        }
    }
    consumers_.for_each([&](consumer& entry) {
        if (pass_.only_refused && entry.state != state::put_off)
            return;
        if (entry.is_closed)
            consumers_.erase(entry);
        else if (entry.state == state::away)
            put_off(entry, entry.away_reason);
        else if (topology_.is_put_off(entry.queue) || is_channel_blocked(entry, now))
            consumers_.set(entry, state::put_off);
        else
            consumers_.set(entry, state::due);
    });
    start_due_consumers();
    end_pass_if_restored(now);
}

void restoration::restore_orphans(time_point now) {
    phase_ = phase::members;
    consumers_.for_each([this](consumer& entry) {
        if (entry.state == state::orphaned)
            consumers_.set(entry, topology_.is_put_off(entry.queue) ? state::put_off : state::due);
    });
    start_due_consumers();
    end_pass_if_restored(now);
}

void restoration::start_due_consumers() {
    if (!consumers_.has(state::due))
        return;
    consumers_.for_each([this](consumer& entry) {
        const bool must_wait = pass_.one_by_one && consumers_.has(state::starting, state::watched);
        if (entry.state == state::due && !must_wait)
            open_consumer(entry, state::starting);
    });
}

void restoration::open_consumer(consumer& entry, state next) {
    consumers_.set(entry, next);
    push(restoration_action::open_consumer{entry.id});
}

void restoration::end_pass_if_restored(time_point now) {
    if (!awaited_publishers_.empty() || consumers_.has(state::starting, state::watched))
        return;
    repeat_doubtful_bindings();
    if (!consumers_.has(state::orphaned) && !topology_.next_step())
        return end_pass(now);
    phase_ = phase::repair;
    send_step({}, now);
}

// --- answers

void restoration::on_publisher_channel(member_id id, proto::channel_id channel,
                                       const failure& fault, time_point now) {
    if (!is_connected() || leaves_connection(fault, responder::connection))
        return;
    const bool was_awaited = awaited_publishers_.erase(id) != 0;
    if (!publishers_.contains(id)) {
        release(channel);
    } else if (fault) {
        publishers_.erase(id);
        push(restoration_action::end_member{id, fault});
    } else {
        const bool is_new = std::exchange(publishers_[id].is_new, false);
        report_.publishers += was_awaited || (is_new && is_restoring_members()) ? 1U : 0U;
        push(restoration_action::start_publisher{id, channel});
    }
    if (was_awaited)
        end_pass_if_restored(now);
}

void restoration::on_consumer_channel(member_id id, proto::channel_id channel, const failure& fault,
                                      time_point now) {
    auto* entry = consumers_.find(id);
    if (entry == nullptr || !is_connected() || leaves_connection(fault, responder::connection))
        return;
    if (fault || entry->is_closed)
        return on_consumer_answer(id, channel, fault, false, now);
    restoration_action::start_consumer start{id, channel};
    const auto declaration = topology_.declaration_of(entry->queue);
    if (entry->state == state::joining) {
        start.is_new = entry->is_new;
    } else if (may_be_silent(declaration)) {
        start.awaits_queue = declaration && silence_ != silence::none;
        entry->watched_channel = channel;
        consumers_.set(*entry, state::watched);
        // Consumers that start one by one must not add up their waits.
        const bool is_hurried = pass_.one_by_one && has_silent_consumer(consumers_, *connection_);
        set_wait(wait::consumers, now + (is_hurried ? answer_time / 10 : answer_time));
    }
    push(start);
}

/// The probe is a channel.open that tests whether the broker still responds. If it succeeds, or
/// fails only because no channel number is free, the pass continues without the silent consumers.
void restoration::on_probe(std::uint64_t number, proto::channel_id channel, const failure& fault,
                           time_point now) {
    release(channel);
    if (wait_ != wait::probe || number != probe_count_ || !consumers_.has(state::watched) ||
        (fault && fault.code != errc::channels_exhausted))
        return;
    consumers_.for_each([this](consumer& entry) {
        if (entry.state == state::watched)
            consumers_.set(entry, state::overdue);
    });
    start_due_consumers();
    end_pass_if_restored(now);
}

void restoration::on_consumer_answer(member_id id, proto::channel_id channel, const failure& fault,
                                     bool was_no_stream, time_point now) {
    auto* entry = consumers_.find(id);
    if (entry != nullptr && fault.is_cause)
        return on_fatal_answer(*entry, fault, now);
    if (entry == nullptr || !is_connected() ||
        (entry->state != state::overdue && leaves_connection(fault, responder::queue)))
        return;
    if (fault || entry->is_closed)
        release(channel);

    if (entry->state == state::overdue) {
        on_overdue_answer(*entry, fault, was_no_stream, now);
        if (!consumers_.has(state::overdue))
            retry_now(now);
    } else if (entry->state != state::joining) {
        on_restored_answer(*entry, fault, was_no_stream, now);
        start_due_consumers();
        end_pass_if_restored(now);
    } else if (entry->is_closed) {
        consumers_.erase(*entry);
    } else if (was_no_stream) {
        open_consumer(*entry, state::joining);
    } else if (fault && !entry->is_new) {
        consumers_.set(*entry, state::running);
        push(restoration_action::refuse_consumer{id, fault});
    } else {
        conclude(*entry, fault, entry->is_new && is_restoring_members(), now);
    }
}

/// A consumer that is being restored survives a temporary refusal, except in the last pass. It also
/// survives if the broker deletes its recorded queue during the pass.
void restoration::on_restored_answer(consumer& entry, const failure& fault, bool was_no_stream,
                                     time_point now) {
    const close_reason reason = reason_of(fault);
    if (entry.is_closed)
        consumers_.erase(entry);
    else if (was_no_stream)
        open_consumer(entry, state::starting);
    else if (topology_.consumer_refused(entry.queue, reason))
        consumers_.set(entry, state::orphaned);
    else if (!pass_.is_last && fault.reason && proto::may_pass_when_restoring(reason))
        put_off(entry, reason);
    else
        conclude(entry, fault, true, now);
}

/// The next pass handles a temporary refusal, and declares a missing queue.
void restoration::on_overdue_answer(consumer& entry, const failure& fault, bool was_no_stream,
                                    time_point now) {
    const close_reason reason = reason_of(fault);
    const bool may_pass =
        proto::may_pass_when_restoring(reason) || fault.code == reply_code::not_found;
    if (entry.is_closed)
        consumers_.erase(entry);
    else if (was_no_stream || (may_pass && may_wait_for_silent_queue(now)))
        put_off(entry, reason);
    else if (fault.code == errc::request_timed_out)
        conclude(entry, silence_failure(entry.queue), true, now);
    else
        conclude(entry, fault, true, now);
}

/// Starting this consumer made the broker close the connection. The consumer ends, unless it has
/// run before and its queue is only unavailable; then a later pass, if one is left, starts it.
/// Ending a consumer that has run before removes the cause, so the client reconnects at once. For a
/// new consumer, the loss counts as a failed attempt, because the program may open it again on each
/// connection.
void restoration::on_fatal_answer(consumer& entry, const failure& fault, time_point now) {
    if (entry.is_closed)
        return;
    if (!entry.is_new && !pass_.is_last && proto::is_away_answer(reason_of(fault))) {
        entry.away_reason = reason_of(fault);
        return consumers_.set(entry, state::away);
    }
    is_cause_left_out_ = !entry.is_new;
    fatal_consumers_.push_back(consume_failure(entry.queue, reason_of(fault)));
    conclude(entry, fault, false, now);
}

void restoration::put_off(consumer& entry, const close_reason& reason) {
    consumers_.set(entry, state::put_off);
    report_refusal(entry, reason);
}

/// Only the `recovered` event lists temporary refusals, so later passes record none.
void restoration::report_refusal(const consumer& entry, const close_reason& reason) {
    if (!entry.is_closed && !recovery_.is_established())
        report_.refused_for_now.push_back(consume_failure(entry.queue, reason));
}

/// The consumer runs, or ends with `fault`.
void restoration::conclude(consumer& entry, const failure& fault, bool is_reported,
                           time_point now) {
    consumers_.set(entry, state::running);
    if (fault) {
        if (is_reported)
            report_.failures.push_back(consume_failure(entry.queue, reason_of(fault)));
        push(restoration_action::end_member{entry.id, fault});
        return on_ended(entry.id, now);
    }
    if (is_reported) {
        ++report_.consumers;
        topology_.consumer_restored(entry.queue);
    }
    entry.is_new = false;
    push(restoration_action::confirm_consumer{entry.id});
}

/// A silent queue is retried for twice as long as one that refuses (`retry_refused_for`): its node
/// has crashed, and the machine may have to reboot.
bool restoration::may_wait_for_silent_queue(time_point now) const {
    return !pass_.is_last ||
           std::chrono::floor<std::chrono::milliseconds>(now - lost_at_) / 2 < retry_refused_for_;
}

/// A channel whose request has timed out keeps its number until the broker answers. Its consumer is
/// not retried until then, or the retries would use up the channels that other members need.
bool restoration::is_channel_blocked(const consumer& entry, time_point now) const {
    return may_wait_for_silent_queue(now) && has_timed_out(entry, *connection_);
}

} // namespace taskwire::detail

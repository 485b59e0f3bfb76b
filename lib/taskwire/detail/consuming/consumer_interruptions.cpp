// The part of consumer_core that goes on, or ends, after a cancel by the broker or a closed
// channel.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/proto/topology.hpp>

namespace taskwire::detail {
namespace {

constexpr std::chrono::milliseconds deletion_check_interval{10};

} // namespace

void consumer_core::on_cancelled_by_broker(std::string_view tag) {
    drop_stale_deliveries();
    position_.rewind();
    stop_keeping_replaced();
    if (tag != consumer_tag_) // the old subscription, which is being replaced anyway
        return;
    log(*queue_, log_level::warning, describe(failure{errc::consumer_cancelled}),
        "queue " + what_.queue);
    if (!outlives(proto::interruption::cancelled)) // our cancel may have crossed the broker's
        return end_on_open_channel(life_.wants(aim::end) ? errc::cancelled
                                                         : errc::consumer_cancelled);
    may_lack_bindings_ = heals_queue();
    channel_->attach(consumer_tag_, shared_from_this()); // it still ends with its channel
}

/// Returns true if the consumer survives this interruption, and then resumes it after a pause.
bool consumer_core::outlives(proto::interruption why) {
    const auto pause = life_.interrupted(why, now());
    if (!pause)
        return false;
    go_on_after(*pause, why != proto::interruption::cancelled);
    return true;
}

/// If the connection is lost during the pause, the consumer does not ask for a channel, because the
/// client's recovery gives it one.
void consumer_core::go_on_after(std::chrono::milliseconds pause, bool needs_channel) {
    again_.expires_at(deadline_after(pause));
    again_.async_wait(
        [self = shared_from_this(), channel = channel_, needs_channel](std::error_code stopped) {
            if (stopped || self->ended_ || self->channel_ != channel)
                return;
            if (self->awaits_own_deletion()) {
                self->go_on_after(deletion_check_interval, needs_channel);
            } else if (!needs_channel) {
                self->life_.become(state::idle);
                self->follow_aim();
            } else if (!channel->owner().has_ended()) {
                self->keeper_.restore(consumer_need::channel);
            }
        });
    follow_aim();
}

/// True if the consumer has its queue declared again after a deletion. A consumer on demand is
/// excluded: it starts paused on each new channel, so an earlier `resume` would be lost.
bool consumer_core::heals_queue() const {
    return what_.options.on_cancel == on_cancel::declare_again && keeper_.restore &&
           !what_.options.on_demand && !is_ending();
}

void consumer_core::on_queue_renewed() {
    position_.restart(what_.arguments);
    may_lack_bindings_ = false;
}

/// True while the program itself is deleting the consumer's queue. The broker's basic.cancel
/// arrives before the queue.delete-ok, and only that reply removes the queue from the topology. A
/// basic.consume in between can make RabbitMQ 4.3 close the connection, and the recovery would then
/// declare the queue again.
bool consumer_core::awaits_own_deletion() const {
    return heals_queue() && keeper_.topology->is_being_deleted(what_.queue);
}

/// When a node goes down, RabbitMQ cancels the consumers of its queues, and answers "not found" for
/// those queues until the node is back.
bool consumer_core::outlasts(const close_reason& refusal) {
    if (!keeper_.restore || refusal.method != spec::basic::consume::id)
        return false;
    if (!heals_queue() || !keeper_.topology->is_vanished(what_.queue, refusal))
        return proto::may_pass_when_restoring(refusal) && outlives(proto::interruption::away);
    may_lack_bindings_ = true; // another program may declare the queue before the client does
    keeper_.restore(consumer_need::queue);
    return true;
}

void consumer_core::on_closed() {
    life_.become(state::idle);
    again_.cancel();
    if (std::exchange(keeps_replaced_, false))
        replaced_tag_.clear();
    is_raising_prefetch_ = false;
    let_input_go();
    drop_stale_deliveries();
    const close_reason& why = *channel_->reason();
    if (ended_ && why.code) // keep the reason for which the consumer has already ended
        return;
    const bool is_restored =
        keeper_.on_ended && channel_->owner().has_ended() && !what_.options.on_demand;
    const bool is_late = keeper_.on_ended && rules().outlives_late &&
                         proto::interruption_of(why) == proto::interruption::late;
    // If the broker has refused an RPC call, a reply or a stream offset, the consumer can continue
    // on a new channel. A missing permission to publish is the exception, because every further
    // reply would be refused too.
    const bool is_reply_refused = is_run() && why.method == spec::basic::publish::id &&
                                  why.code != reply_code::access_refused;
    const bool was_wrong = keeper_.on_ended && !is_late &&
                           (listener_.makes_calls || is_reply_refused || was_no_stream(why));
    if (!is_restored && !is_late && !was_wrong) {
        if (!outlasts(why))
            end(channel_->closed_failure());
    } else if (life_.wants(aim::end)) {
        end({errc::cancelled});
    } else if (is_restored) {
        life_.shorten_pause();
        follow_aim();
    } else if (is_late) {
        outlives(proto::interruption::late);
    } else {
        go_on_after(what_.options.consume_again_pause, true);
    }
}

} // namespace taskwire::detail

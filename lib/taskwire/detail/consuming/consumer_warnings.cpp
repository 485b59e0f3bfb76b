// The part of consumer_core that warns of problems for which no call fails: a close that costs
// unseen messages an attempt, and a consumer that gets no deliveries because its prefetch is used
// up.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {
namespace {

constexpr std::chrono::seconds stall_time{60};

} // namespace

/// Only a quorum queue counts the attempts of a message.
bool consumer_core::has_counted_attempts(const delivery& message) {
    return message.redelivered() &&
           (message.delivery_count() != 0 || message.acquired_count() != 0);
}

void consumer_core::note_redelivery(const delivery& message) {
    if (!message.redelivered())
        return;
    if (has_counted_attempts(message))
        tags_.counted = message.delivery_tag();
    const auto failure_count = message.delivery_count();
    if (declared_.is_last_attempt(failure_count))
        tags_.last_attempt = message.delivery_tag();
}

/// A client warns once for each queue, because a program may open a consumer for every message.
void consumer_core::warn_of_spent_attempt() {
    if (!declared_.may_be_quorum || declared_.delivery_limit.value_or(0) < 0 ||
        !queue_->records().warned_queues.insert(queue_name()).second)
        return;
    const bool can_keep_attempts =
        has_free_requeue() && options().on_close != on_close::keep_attempts;
    log_or_print(*queue_, log_level::warning,
                 std::string{"closing the consumer costs an attempt of redelivered messages that "
                             "the program never saw, and a delivery limit can discard them; "} +
                     (can_keep_attempts ? "set on_close::keep_attempts" : "lower prefetch_count") +
                     ", or give the queue a dead-letter exchange",
                 "queue " + queue_name());
}

void consumer_core::set_awaited(bool is_awaited) {
    is_awaited_ = is_awaited;
    if (is_awaited)
        watch_for_stall();
}

/// Called whenever the program waits for a delivery, so that many short waits add up.
void consumer_core::watch_for_stall() {
    if (!queue_->records().on_log || (stall_ && stall_->has_warned) || ended_ || is_run() ||
        prefetch_sent_ == 0 || !life_.is(state::consuming))
        return;
    const auto& machine = channel_->owner().machine();
    const auto channel = channel_->id();
    const progress present{{channel, tags_.received}, machine.unacknowledged_count(channel)};
    if (present.unacknowledged_count < prefetch_sent_)
        return;
    if (!stall_)
        stall_ = std::make_unique<stall_watch>(stall_watch{asio::steady_timer{get_strand()}});
    if (std::exchange(stall_->last_progress, present) != present)
        stall_->stalled_at = now() + stall_time;

    if (now() >= stall_->stalled_at) {
        stall_->has_warned = machine.used_prefetch(channel) >= prefetch_sent_;
        if (stall_->has_warned)
            log(*queue_, log_level::warning,
                "no delivery for " + std::to_string(stall_time.count()) +
                    " s, because unsettled deliveries use up the prefetch of " +
                    std::to_string(prefetch_sent_) + "; call ack, nack or reject for each delivery",
                "queue " + queue_name());
    } else if (!std::exchange(stall_->is_timer_armed, true)) {
        stall_->timer.expires_at(stall_->stalled_at);
        stall_->timer.async_wait([self = shared_from_this()](std::error_code stopped) {
            self->stall_->is_timer_armed = false;
            if (!stopped && (!self->waiters_.empty() || self->is_awaited_))
                self->watch_for_stall();
        });
    }
}

} // namespace taskwire::detail

#include <taskwire/detail/consuming/failed_deliveries.hpp>

#include <algorithm>

namespace taskwire::detail {
namespace {

/// Well below the 30 minutes within which RabbitMQ expects an acknowledgement.
constexpr std::chrono::milliseconds deferral_max = std::chrono::minutes{5};
/// A shorter deferral would be over before the broker has sent the next message.
constexpr std::chrono::milliseconds deferral_min{10};

} // namespace

void failed_deliveries::settle(const delivery_attempt& attempt, bool has_failed_before,
                               callback<time_point> done) {
    const bool was_early_retry = on_failure(attempt);
    if (consumer_->options().no_ack || consumer_->is_stale(attempt.id))
        return done(time_point{});
    const bool requeues = options_.on_throw != on_throw::reject;
    if (requeues && try_defer(attempt, was_early_retry))
        return done(pauses_after_deferral(has_failed_before, was_early_retry)
                        ? deadline_after(options_.requeue_pause)
                        : time_point{});
    auto finish = [self = shared_from_this(), message = attempt.id, done = std::move(done),
                   pause_end =
                       requeues ? begin_pause(attempt) : time_point{}](const failure&) mutable {
        self->settle_in_order(message, pause_end);
        done(time_point{pause_end});
    };
    if (consumer_->may_be_from_stream(attempt.is_redelivered) && !consumer_->is_certainly_stream())
        consumer_->probe_queue_type(0, std::move(finish));
    else
        finish({});
}

/// A stream has no requeue, so its message is skipped.
void failed_deliveries::settle_in_order(delivery_id message, time_point pause_end) {
    if (consumer_->is_stale(message))
        return;
    if (consumer_->is_certainly_stream())
        consumer_->settle(message.channel, spec::basic::ack{message.delivery_tag});
    else if (options_.on_throw == on_throw::reject)
        consumer_->settle(message.channel, spec::basic::reject{message.delivery_tag, false});
    else if (consumer_->has_ended())
        requeue(message);
    else
        add({.id = message, .due = pause_end, .earliest = pause_end});
}

bool failed_deliveries::on_failure(const delivery_attempt& attempt) {
    consumer_->set_failed_deliveries(weak_from_this());
    if (!consumer_->options().no_ack) {
        forget_settled();
        unsettled_.push_back(attempt.id);
    }
    return count_early_retry(attempt.is_redelivered);
}

void failed_deliveries::forget_settled() {
    std::erase_if(unsettled_, [this](delivery_id message) { return consumer_->is_stale(message); });
}

bool failed_deliveries::has_unsettled() {
    forget_settled();
    return !unsettled_.empty();
}

template <class Method>
settle_result failed_deliveries::settle_others(delivery_id first, Method method) {
    const auto last_tag = method.delivery_tag;
    method.multiple = false;
    auto result = settle_result::unknown;
    for (auto next = first; next.delivery_tag <= last_tag; ++next.delivery_tag) {
        if (consumer_->is_stale(next) || std::ranges::find(unsettled_, next) != unsettled_.end())
            continue;
        method.delivery_tag = next.delivery_tag;
        result = consumer_->settle(next.channel, method);
    }
    return result;
}

template settle_result failed_deliveries::settle_others(delivery_id, spec::basic::ack);
template settle_result failed_deliveries::settle_others(delivery_id, spec::basic::nack);

void failed_deliveries::on_consumer_interrupted() {
    requeue_due();
    interruption_waiters_.complete_all({});
}

time_point failed_deliveries::begin_pause(const delivery_attempt& attempt) {
    const auto end = earliest_requeue(options_, attempt, consumer_->limits_of_retries(), now());
    holds_until_ = std::max(holds_until_, end);
    return end;
}

failure failed_deliveries::with_remedy(const failure& end) const {
    auto reason = reason_of(end);
    const auto cause = proto::interruption_of(reason);
    if (!was_holding_at_end_ ||
        (cause != proto::interruption::late && cause != proto::interruption::cancelled))
        return end;
    reason.text += " (a failed message was waiting for its retry; put the queue's timeout into "
                   "the consumer's argument x-consumer-timeout and keep prefetch_count times "
                   "requeue_pause below half of it, or set on_cancel::consume_again)";
    return {end.code, std::make_shared<const close_reason>(std::move(reason))};
}

/// Each of the other deferred deliveries can take up one `requeue_pause`. Holding this one for
/// twice their sum leaves half of the time to healthy messages.
bool failed_deliveries::try_defer(const delivery_attempt& attempt, bool was_early_retry) {
    if (!attempt.is_redelivered || held_.size() >= options_.deferred_count_max ||
        consumer_->has_ended() || consumer_->is_stale(attempt.id))
        return false;
    const auto pauses = static_cast<std::chrono::milliseconds::rep>(2 * held_.size() + 1);
    const auto unit = std::clamp(options_.requeue_pause, deferral_min, deferral_max);
    const auto earliest = std::max(begin_pause(attempt), deadline_after(deferral_min));
    const auto due = std::min(deadline_after(std::min(unit * pauses, deferral_max)),
                              latest_requeue(attempt, consumer_->limits_of_retries()));
    const bool uses_prefetch = attempt.consumer_tag == consumer_->consumer_tag();
    add({.id = attempt.id,
         .due = std::max(due, earliest),
         .earliest = earliest,
         .uses_prefetch = uses_prefetch,
         .failed_early_retry = was_early_retry});
    if (uses_prefetch)
        renew_prefetch_if_used_up();
    return true;
}

void failed_deliveries::add(const held_delivery& added) {
    holds_until_ = std::max(holds_until_, added.due);
    held_.push_back(added);
    if (held_.size() == 1 || added.due < timer_.expiry())
        arm_timer();
}

void failed_deliveries::renew_prefetch_if_used_up() {
    const auto used = std::ranges::count(held_, true, &held_delivery::uses_prefetch);
    const auto prefetch = consumer_->options().prefetch_count;
    const bool leaves_handlers_idle = prefetch != 0 && prefetch - used < options_.concurrency;
    if (!leaves_handlers_idle || consumer_->has_ready() || !consumer_->may_overlap())
        return;
    for (auto& each : held_)
        each.uses_prefetch = false;
    consumer_->renew_prefetch();
}

/// A requeued message cannot be recognised, so the next redeliveries count as the early retries.
bool failed_deliveries::count_early_retry(bool is_redelivered) {
    if (early_retries_ == 0 || !is_redelivered)
        return false;
    --early_retries_;
    return true;
}

/// A success suggests that an outage is over, so each deferred delivery gets one early retry.
/// Deliveries that have failed their early retry get another only when a redelivery succeeds, two
/// of them per success. The retries then multiply quickly if they succeed, and stop if they fail.
void failed_deliveries::on_success(bool is_redelivered) {
    count_early_retry(is_redelivered);
    int further_retries = is_redelivered ? 2 : 0;
    bool has_changed = false;
    for (auto& each : held_) {
        if (each.due <= each.earliest || (each.failed_early_retry && further_retries == 0))
            continue;
        further_retries -= each.failed_early_retry ? 1 : 0;
        each.due = each.earliest;
        each.is_brought_forward = has_changed = true;
    }
    if (has_changed)
        arm_timer();
}

/// RabbitMQ 4.3 counts a reject as a failure, but not a nack.
bool failed_deliveries::requeue(delivery_id message) {
    if (consumer_->leaves_requeues_to_close())
        return !consumer_->is_stale(message);
    const auto [channel, tag] = message;
    const auto result = options_.on_throw == on_throw::requeue_uncounted
                            ? consumer_->settle(channel, spec::basic::nack{tag, false, true})
                            : consumer_->settle(channel, spec::basic::reject{tag, true});
    return result != settle_result::stale;
}

/// Requeues those that are due, or all if the consumer has ended, and forgets stale ones.
void failed_deliveries::requeue_due() {
    if (consumer_->has_ended() && now() < holds_until_)
        was_holding_at_end_ = true;
    const auto due_by = consumer_->has_ended() ? never : now();
    for (const auto& each : held_) {
        if (each.due > due_by)
            continue;
        requeue(each.id);
        // The count is capped, because a retry that goes to another consumer never decrements it.
        if (each.is_brought_forward && early_retries_ < options_.deferred_count_max)
            ++early_retries_;
    }
    std::erase_if(held_, [&](const held_delivery& each) {
        return each.due <= due_by || consumer_->is_stale(each.id);
    });
    arm_timer();
}

void failed_deliveries::arm_timer() {
    timer_.cancel();
    if (held_.empty())
        return;
    timer_.expires_at(std::ranges::min(held_, {}, &held_delivery::due).due);
    timer_.async_wait([self = shared_from_this()](std::error_code stopped) {
        if (!stopped)
            self->requeue_due();
    });
}

} // namespace taskwire::detail

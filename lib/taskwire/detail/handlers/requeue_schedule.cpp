#include <taskwire/detail/handlers/requeue_schedule.hpp>

#include <algorithm>

#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {
namespace {

/// Well below the 30 minutes within which RabbitMQ expects an acknowledgement.
constexpr std::chrono::milliseconds deferral_max = std::chrono::minutes{5};
/// A shorter deferral would be over before the broker has sent the next message.
constexpr std::chrono::milliseconds deferral_min{10};

} // namespace

time_point requeue_schedule::add(const delivery& message, bool has_failed_before,
                                 bool was_early_retry) {
    const auto facts = port_.facts_of(message);
    const auto pause_end = earliest_requeue(options_, message, facts.limits, port_.now());
    if (!message.redelivered() || deferred_.size() >= options_.deferred_count_max ||
        port_.status().is_ending) {
        add_at(message, pause_end);
        return pause_end;
    }
    defer(message, facts, pause_end, was_early_retry);
    // Pause after consecutive failures. Otherwise, if every message fails, the handler would move
    // the whole queue into the deferred list at full speed.
    const bool pauses = has_failed_before && !was_early_retry && deferred_.size() > 1;
    return pauses ? proto::saturating_add(port_.now(), options_.requeue_pause) : time_point{};
}

void requeue_schedule::add_at(delivery_id message, time_point due) {
    if (port_.status().is_ending)
        return requeue(message);
    paused_.emplace(due, message);
    hold(message, due);
}

/// Each of the other deferred deliveries can keep a handler pausing for one `requeue_pause`. This
/// delivery is held for twice the sum of those pauses, plus one, so that at least half of the time
/// is left for healthy messages.
void requeue_schedule::defer(const delivery& message, const failure_facts& facts,
                             time_point pause_end, bool was_early_retry) {
    const auto pauses = static_cast<std::chrono::milliseconds::rep>(2 * deferred_.size() + 1);
    const auto unit = std::clamp(options_.requeue_pause, deferral_min, deferral_max);
    const auto now = port_.now();
    const auto earliest = std::max(pause_end, now + deferral_min);
    const auto due = std::max(earliest, std::min(now + std::min(unit * pauses, deferral_max),
                                                 latest_requeue(message, facts.limits)));
    deferred_.push_back({.id = message,
                         .due = due,
                         .earliest = earliest,
                         .uses_prefetch = facts.uses_prefetch,
                         .failed_early_retry = was_early_retry});
    hold(message, due);
    if (facts.uses_prefetch)
        renew_prefetch_if_used_up();
}

void requeue_schedule::hold(delivery_id message, time_point due) {
    note_hold(due);
    held_.insert(message);
    deadline_ = std::min(deadline_, due);
}

void requeue_schedule::renew_prefetch_if_used_up() {
    const auto used = std::ranges::count(deferred_, true, &deferred_delivery::uses_prefetch);
    const auto status = port_.status();
    const bool leaves_handlers_idle = status.prefetch != 0 && status.prefetch - used < demand_;
    if (!leaves_handlers_idle || !status.ready.empty())
        return;
    for (auto& each : deferred_)
        each.uses_prefetch = false;
    port_.renew_prefetch();
}

/// A requeued message cannot be recognised, so the next redeliveries count as the early retries.
bool requeue_schedule::count_early_retry(bool is_redelivered) {
    if (early_retries_ == 0 || !is_redelivered)
        return false;
    --early_retries_;
    return true;
}

/// A success suggests that an outage is over, so each deferred delivery gets one early retry.
/// Deliveries that have failed their early retry get another only when a redelivery succeeds, two
/// of them per success. The retries then multiply quickly if they succeed, and stop if they fail.
void requeue_schedule::bring_forward(bool is_redelivered) {
    count_early_retry(is_redelivered);
    int further_retries = is_redelivered ? 2 : 0;
    for (auto& each : deferred_) {
        if (each.due <= each.earliest || (each.failed_early_retry && further_retries == 0))
            continue;
        further_retries -= each.failed_early_retry ? 1 : 0;
        each.due = each.earliest;
        each.is_brought_forward = true;
        deadline_ = std::min(deadline_, each.due);
    }
}

void requeue_schedule::requeue(delivery_id message) {
    held_.erase(message);
    port_.requeue(message);
}

/// Also forgets the deferred deliveries that the broker has taken back.
void requeue_schedule::requeue_due() {
    const bool has_ended = port_.status().has_ended;
    if (has_ended && port_.now() < holds_until_)
        was_holding_at_end_ = true;
    const auto due_by = has_ended ? never : port_.now();
    std::erase_if(deferred_, [&](const deferred_delivery& each) {
        if (each.due > due_by && !port_.is_stale(each.id))
            return false;
        requeue(each.id);
        // The count is capped, because a retry that goes to another consumer never decrements it.
        if (each.due <= due_by && each.is_brought_forward &&
            early_retries_ < options_.deferred_count_max)
            ++early_retries_;
        return true;
    });
    while (!paused_.empty() && paused_.begin()->first <= due_by)
        requeue(paused_.extract(paused_.begin()).mapped());
    deadline_ = paused_.empty() ? never : paused_.begin()->first;
    for (const auto& each : deferred_)
        deadline_ = std::min(deadline_, each.due);
}

} // namespace taskwire::detail

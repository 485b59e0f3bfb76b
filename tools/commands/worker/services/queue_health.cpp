#include <commands/worker/services/queue_health.hpp>

#include <common/units/duration.hpp>

#include <format>
#include <utility>

namespace taskwire::tools::health {

void queue_health::on_counts(const queue_counts& counts, const queue_use& use,
                             clock::time_point now) {
    const bool has_none_come =
        std::exchange(delivery_count_, use.delivery_count) == use.delivery_count;
    const auto note = [&](std::optional<clock::time_point>& since, bool is_so) {
        since = is_so && has_none_come ? std::optional(since.value_or(now)) : std::nullopt;
    };
    note(dropped_since_, use.is_consuming && counts.consumers == 0);
    note(stalled_since_, use.awaits_task && counts.ready > 0 && stall_time_.count() > 0);
    silent_since_.reset();
    counted_at_ = now;
    ready_ = counts.ready;
}

void queue_health::on_refused(bool is_its_fault) {
    ready_.reset();
    if (!is_its_fault)
        *this = queue_health(stall_time_);
}

std::string queue_health::problem(clock::time_point now) const {
    if (silent_since_ && now - *silent_since_ >= doubt_time)
        return "does not answer";
    if (is_stale(now))
        return {};
    if (dropped_since_ && now - *dropped_since_ >= doubt_time)
        return "reports no consumers";
    if (stalled_since_ && counted_at_ - *stalled_since_ >= stall_time_)
        return std::format("has had tasks ready for {}, but delivers none to an idle slot",
                           spell_duration(stall_time_));
    return {};
}

} // namespace taskwire::tools::health

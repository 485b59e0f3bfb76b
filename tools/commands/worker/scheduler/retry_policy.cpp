#include <commands/worker/scheduler/retry_policy.hpp>

#include <algorithm>
#include <cstddef>
#include <limits>

namespace taskwire::tools::scheduling {

retry_policy::decision retry_policy::decide(const failed_run& run) const {
    const bool is_final =
        run.exit_status && final_statuses[static_cast<std::size_t>(*run.exit_status) & 0xFF];
    const auto limit = attempt_limit();
    const bool is_last = limit && run.attempt >= *limit;
    if (is_final || is_last || !run.may_succeed || is_worn_out(run.lost_runs))
        return {at_end};
    const auto number = std::clamp<std::uint64_t>(run.attempt, 1, delays.times.size());
    return {failure_action::retry, delays.times[static_cast<std::size_t>(number) - 1]};
}

std::optional<std::uint64_t> retry_policy::attempt_limit() const {
    if (delays.repeats_last)
        return attempt_count_max;
    constexpr auto no_limit = std::numeric_limits<std::uint64_t>::max();
    return std::min<std::uint64_t>(delays.times.size() + 1, attempt_count_max.value_or(no_limit));
}

std::chrono::milliseconds retry_policy::add_jitter(std::chrono::milliseconds delay,
                                                   std::size_t seed) const {
    const std::int64_t less_max = delay.count() * jitter_percent / 100;
    const auto less = static_cast<std::int64_t>(seed % static_cast<std::size_t>(less_max + 1));
    return std::max(delay - std::chrono::milliseconds{less}, std::chrono::milliseconds{1});
}

} // namespace taskwire::tools::scheduling

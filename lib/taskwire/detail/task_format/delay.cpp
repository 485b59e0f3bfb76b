#include <taskwire/detail/task_format/delay.hpp>

#include <algorithm>

namespace taskwire::detail::task_format {

const std::vector<std::chrono::milliseconds>& delay_queue_times() {
    using namespace std::chrono_literals;
    // Never destroyed, because tasks are still submitted while the process exits.
    static const auto* const times =
        new std::vector<std::chrono::milliseconds>{1s, 10s, 1min, 10min, 1h, 6h, 24h};
    return *times;
}

std::vector<std::chrono::milliseconds>
with_delay_queue_times(std::vector<std::chrono::milliseconds> retries) {
    retries.insert(retries.end(), delay_queue_times().begin(), delay_queue_times().end());
    std::sort(retries.begin(), retries.end());
    retries.erase(std::unique(retries.begin(), retries.end()), retries.end());
    return retries;
}

delay_step next_delay_step(std::chrono::milliseconds left) {
    if (left.count() <= 0)
        return {};
    const auto& times = delay_queue_times();
    const auto too_long = std::upper_bound(times.begin(), times.end(), left);
    if (too_long == times.begin())
        return {delay_step_kind::pause, left};
    return {delay_step_kind::retry_queue, *(too_long - 1)};
}

delay_left remaining_delay(std::chrono::milliseconds by_clock, std::optional<delay_note> note,
                           const std::optional<retry_queue_exit>& from) {
    using namespace std::chrono_literals;
    if (!note)
        return {by_clock};
    const std::chrono::milliseconds waited = from ? from->time : 0ms;
    const bool has_grown = by_clock > note->due_in + waited + clock_tolerance; // a wrong clock
    if (by_clock > note->due_in && !has_grown) // a policy may have shortened the retry queue's TTL
        return {.time = by_clock, .note = delay_note{by_clock}};
    std::chrono::milliseconds at_most = note->due_in;
    if (from) {
        const std::chrono::milliseconds due_at = from->at + 1s + at_most; // `at` is rounded down
        note->due_at = std::min(note->due_at.value_or(due_at), due_at);
        at_most = std::min(at_most, *note->due_at - from->at);
    }
    if (has_grown)
        return {.time = at_most, .note = note};
    if (at_most <= 0ms || at_most - by_clock <= clock_tolerance)
        return {.time = by_clock, .note = note};
    // The task has waited for a worker, or a clock is wrong. The next retry queue reveals the
    // broker's time.
    const std::chrono::milliseconds shortest = delay_queue_times().front();
    const std::chrono::milliseconds time = std::max(at_most, shortest);
    const bool has_asked = waited == shortest && by_clock < shortest;
    return {time, has_asked ? time : std::max(by_clock, shortest), note};
}

} // namespace taskwire::detail::task_format

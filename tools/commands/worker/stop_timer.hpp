#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace taskwire::tools::worker {

/// The deadlines of a stop, as the command line states them.
struct stop_limits {
    std::optional<std::chrono::milliseconds> max_time = {};
    std::optional<std::chrono::milliseconds> drain_timeout = {};
    std::chrono::milliseconds kill_after{0};
    /// The time allowed for handing tasks back and closing the connections. These steps need less
    /// than half of this time, even if the broker does not answer.
    std::chrono::milliseconds cleanup_time{60'000};
    /// The time allowed after the third signal, when the worker only has to exit.
    std::chrono::milliseconds exit_time{5'000};
};

/// The state of a stopping worker, from which stop_timer decides whether the stop is overdue.
struct stop_progress {
    int signal_count = 0;
    bool is_aborted = false; // the worker terminates its commands without a second signal
    std::size_t running_commands = 0;
    std::uint64_t stdout_bytes = 0; // written so far
    std::uint64_t confirm_count = 0;
};

/// Decides when a stop is overdue. It deliberately shares no code and no state with
/// scheduling::lifecycle, whose bugs it has to catch. Time is counted from the start of the stop.
/// *Thread safety*: none.
class stop_timer {
  public:
    using duration = std::chrono::milliseconds;

    explicit stop_timer(const stop_limits& limits) : limits_(limits) {
        if (limits.drain_timeout)
            deadline_ = *limits.drain_timeout + limits.kill_after + limits.cleanup_time;
    }

    void advance(duration step, const stop_progress& progress) {
        elapsed_ += step;
        if (progress.signal_count >= 2 || progress.is_aborted)
            deadline_ = std::min(deadline_, elapsed_ + limits_.kill_after + limits_.cleanup_time);
        if (progress.signal_count >= 3)
            deadline_ = std::min(deadline_, elapsed_ + limits_.exit_time);
        if (progress.running_commands > 0 || progress.stdout_bytes != last_.stdout_bytes ||
            progress.confirm_count != last_.confirm_count)
            active_at_ = elapsed_;
        last_ = progress;
    }

    /// A stop without a deadline may last as long as a command runs, stdout is being read, or the
    /// broker confirms results.
    bool is_overdue() const {
        return elapsed_ >= (deadline_ != none ? deadline_ : active_at_ + limits_.cleanup_time);
    }

  private:
    static constexpr duration none = duration::max();

    stop_limits limits_;
    duration elapsed_{0};
    duration deadline_ = none;
    duration active_at_{0};
    stop_progress last_;
};

} // namespace taskwire::tools::worker

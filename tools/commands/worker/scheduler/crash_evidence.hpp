#pragma once

#include <common/task_format/crash_marks.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

struct lost_run_count {
    std::uint64_t count = 0;
    /// If true, the worker republishes the task with the count in a header, and that copy runs
    /// instead of this delivery.
    bool must_be_noted = false;
};

/// Decides whether a redelivery counts as a crash of the task. The broker also redelivers tasks
/// that have never started, so three rules guard against overcounting. In these rules, a row is an
/// unbroken sequence of redeliveries from one queue.
///
/// - Only the first `row_max` tasks of a row count as crashed, because after a broker crash a
///   classic queue marks all of its tasks as redelivered.
/// - A quorum queue's delivery count alone never fails a task, because the queue may have offered
///   the task to each consumer of a dying worker in turn. Instead, the worker republishes the task
///   with a crash count just below the limit. The task fails only if that copy crashes too.
/// - If workers prefetch, the delivery count includes the times that the task was only waiting for
///   a slot. Tasks start in order, so the tasks that were running are at the start of the row. Only
///   as many tasks count as the worker has slots.
///
/// *Thread safety*: none.
class crash_evidence {
  public:
    /// A worker that does not prefetch holds only its running tasks, so its death rarely causes a
    /// longer row than this.
    static constexpr std::size_t row_max = 100;
    /// A quorum queue can reorder the tasks of several consumers, so a task that was running is not
    /// always at the start of the row. For a task later in the row, a delivery count of at least
    /// this number therefore counts as one crash, unless that crash would fail the task.
    static constexpr std::uint64_t deliveries_per_crash = 5;

    crash_evidence() = default;
    /// For workers with a prefetch.
    explicit crash_evidence(std::size_t slot_count) : row_max_(slot_count), prefetches_(true) {}

    /// The broker first redelivers the tasks that this worker held when it lost the connection.
    /// Those tasks have not crashed a worker, so they are treated as being beyond the start of the
    /// row.
    void on_connection_lost() { row_ = row_max_; }

    /// Returns the task's crash count. Call it for each delivery that the worker does not recognize
    /// as a running or finished task. `limit` is the number of crashes at which a task fails, and
    /// is at least 1.
    lost_run_count judge(const crash_marks& marks, std::uint64_t limit) {
        row_ = marks.is_redelivered ? row_ + 1 : 0;
        const bool is_excused = row_ > row_max_;
        const bool survives_crash = marks.noted + 1 < limit;
        if (!marks.counted || prefetches_) {
            const std::uint64_t counted = marks.counted.value_or(marks.is_redelivered ? 1 : 0);
            const bool has_crashed =
                is_excused ? counted >= deliveries_per_crash && survives_crash : counted > 0;
            return {marks.noted + (has_crashed ? 1 : 0), has_crashed && survives_crash};
        }
        const std::uint64_t count = marks.noted + *marks.counted;
        if (is_excused) {
            // The queue's count may raise the result only to two below the limit. The task then
            // runs again, and is not isolated as a suspect. Crashes that are already noted still
            // count.
            const std::uint64_t harmless = limit > 2 ? limit - 2 : 0;
            return {std::min(count, std::max(marks.noted, harmless)), false};
        }
        const bool must_be_noted = count + 1 >= limit && survives_crash;
        return {must_be_noted ? limit - 1 : count, must_be_noted};
    }

  private:
    std::size_t row_max_ = row_max;
    bool prefetches_ = false;
    std::size_t row_ = 0; // the number of consecutive redeliveries so far
};

} // namespace taskwire::tools::scheduling

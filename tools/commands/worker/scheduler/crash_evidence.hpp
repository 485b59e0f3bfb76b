#pragma once

#include <common/task_format/crash_marks.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

struct lost_run_count {
    std::uint64_t count = 0;
    bool must_be_noted = false; // in a copy of the task, which runs instead
};

/// Decides whether a redelivery counts as a crash of the task. The broker also redelivers tasks
/// that have never started, so three rules guard against overcounting:
///
/// - Only the first tasks in a row of redeliveries count. After a broker crash, a classic queue
///   marks all of its tasks as redelivered.
/// - A quorum queue's delivery count alone fails no task, because the queue may have offered the
///   task to each consumer of a dying worker in turn. The count is noted in a copy, and only a
///   further crash of that copy is final.
/// - With a prefetch, the delivery count includes the times that the task was only waiting for a
///   slot. Tasks start in order, so one task for each slot counts, at the start of the row.
///
/// *Thread safety*: none.
class crash_evidence {
  public:
    /// A dead worker without a prefetch leaves fewer, as a rule.
    static constexpr std::size_t row_max = 100;
    /// A quorum queue can reorder the tasks of several consumers, so a task that was running is
    /// not always at the start of the row. Elsewhere this many deliveries count as one crash, but
    /// never as the last.
    static constexpr std::uint64_t deliveries_per_crash = 5;

    crash_evidence() = default;
    /// For workers with a prefetch.
    explicit crash_evidence(std::size_t slot_count) : row_max_(slot_count), prefetches_(true) {}

    /// What this worker lost with its connection is delivered again first.
    void on_connection_lost() { row_ = row_max_; }

    /// Call it for each delivery that is not known here. At `limit` crashes, ≥ 1, a task fails.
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
        if (is_excused) { // the task starts once more, and not even alone
            const std::uint64_t harmless = limit > 2 ? limit - 2 : 0;
            return {std::min(count, std::max(marks.noted, harmless)), false};
        }
        const bool must_be_noted = count + 1 >= limit && survives_crash;
        return {must_be_noted ? limit - 1 : count, must_be_noted};
    }

  private:
    std::size_t row_max_ = row_max;
    bool prefetches_ = false;
    std::size_t row_ = 0; // of redelivered tasks
};

} // namespace taskwire::tools::scheduling

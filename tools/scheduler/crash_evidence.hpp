#pragma once

#include <task_format/crash_marks.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

struct lost_run_count {
    std::uint64_t count = 0;
    bool must_be_noted = false; // in a copy of the task, which runs instead
};

/// The evidence of redelivered tasks: whether a worker has died, or only the broker or a
/// connection.
///
/// A classic queue marks a task as redelivered also when only a connection was lost;
/// and after a crash of the broker it marks all its tasks, whether they were delivered or not. Such
/// a row of marked tasks costs them nothing: only its first ones count.
///
/// A quorum queue counts. But a worker's consumers die one after the other, with the broker all
/// consumers, and it may have given the task to each of them in turn: it then counts them all. So
/// its count alone fails no task. Before the last chance the loss is noted, and only one that
/// follows is final. *Thread safety*: none.
class crash_evidence {
  public:
    /// A dead worker leaves fewer, as a rule.
    static constexpr std::size_t row_max = 100;

    /// What this worker lost with its connection is delivered again first.
    void on_connection_lost() { row_ = row_max; }

    /// Call it for each delivery that is not known here. At `limit` lost runs, ≥ 1, a task fails.
    lost_run_count judge(const crash_marks& told, std::uint64_t limit) {
        row_ = told.is_redelivered ? row_ + 1 : 0;
        const bool is_of_outage = row_ > row_max;
        if (!told.counted) {
            const bool is_lost = told.is_redelivered && !is_of_outage;
            return {told.noted + (is_lost ? 1 : 0), is_lost && told.noted + 1 < limit};
        }
        const std::uint64_t count = told.noted + *told.counted;
        if (is_of_outage) { // the task begins once more, and not even alone
            const std::uint64_t harmless = limit > 2 ? limit - 2 : 0;
            return {std::min(count, std::max(told.noted, harmless)), false};
        }
        const bool must_be_noted = count + 1 >= limit && told.noted + 1 < limit;
        return {must_be_noted ? limit - 1 : count, must_be_noted};
    }

  private:
    std::size_t row_ = 0; // of redelivered tasks
};

} // namespace taskwire::tools::scheduling

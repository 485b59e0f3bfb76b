#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/table.hpp>

#include <cstdint>
#include <string>

namespace taskwire::tools::browse {

/// How a pass over a queue recognizes the tasks that it has published when they reach it again.
/// Counting is not enough: a copy overtakes every unread task of a lower priority. Workers keep the
/// header, so a retried task that fails again still has it. The header of a kept task ends with
/// the time, which tells the copies of an overlapping pass from those of an earlier one.
class run_marks {
  public:
    enum class origin {
        unseen,   // this run has not published it
        kept,     // this run put it back into the queue
        retried,  // this run retried it, and it has failed again
        recopied, // another run has published it after this one
    };

    /// Draws random marks.
    run_marks();

    void mark_kept(table& headers) const;
    void mark_retried(table& headers) const;
    origin origin_of(table_view headers) const;
    /// True if another run has published the task since this run started. Between hosts, the answer
    /// is only as exact as their clocks.
    bool is_from_overlapping_run(table_view headers) const;

  private:
    std::int64_t started_at_ms_;
    std::string kept_;
    std::string retried_;
};

} // namespace taskwire::tools::browse

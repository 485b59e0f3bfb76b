#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/table.hpp>

#include <cstdint>
#include <string>

namespace taskwire::tools::browse {

/// Lets a pass over a queue recognize the copies that it has published itself. Each pass (a "run")
/// writes a random id, its mark, into the task-seen-by header of its copies. Counting the tasks
/// would not be enough, because a copy overtakes every unread task of a lower priority.
///
/// Workers preserve the header, so a retried task that fails again is still recognized. When a task
/// is put back into the same queue, the header also gets a timestamp, which distinguishes the
/// copies of a concurrent pass from the copies of an earlier pass.
class run_marks {
  public:
    enum class origin {
        unseen,   // this run has not published the task
        kept,     // this run put the task back into the queue
        retried,  // this run retried the task, and the task has failed again
        recopied, // this run published the task, and another run has copied it since
    };

    /// Generates two random marks: one for tasks that are put back, and one for retried tasks.
    run_marks();

    void mark_kept(table& headers) const;
    void mark_retried(table& headers) const;
    origin origin_of(table_view headers) const;
    /// True if another run has published the task since this run started. If the runs are on
    /// different hosts, clock skew can make the answer wrong.
    bool is_from_overlapping_run(table_view headers) const;

  private:
    std::int64_t started_at_ms_;
    std::string kept_;
    std::string retried_;
};

} // namespace taskwire::tools::browse

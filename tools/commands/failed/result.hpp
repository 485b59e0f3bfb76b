#pragma once

#include <commands/failed/error_summary.hpp>
#include <commands/failed/failed_task.hpp>
#include <commands/failed/options.hpp>
#include <common/cli/exit_code.hpp>

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::failed {

/// What a run has found and done.
struct inspection_result {
    std::deque<failed_task> listed = {};
    error_summary errors = {};
    id_abbreviation short_ids = {};
    std::string shown = {};           // the output of `show` and `ls --json --body`
    std::uint64_t checked = 0;        // tasks that were compared with the conditions and names
    std::uint64_t matched = 0;        // tasks that fit the conditions and a name, if any
    std::uint64_t done = 0;           // retried or deleted
    std::uint64_t revived = 0;        // of those retried, tasks that had been cancelled
    std::uint64_t not_done = 0;       // stay in the failed queue
    std::uint64_t present = 0;        // tasks that were in the failed queue
    std::uint64_t held_elsewhere = 0; // of these, taken by another reader
    bool has_reached_limit = false;
    bool has_company = false;                          // another reader may hold more
    std::vector<std::string> missing = {};             // names that fit no task
    std::vector<std::string> ambiguous = {};           // names that fit several ids
    std::map<std::string, std::uint64_t> skipped = {}; // tasks of other queues, by queue
    bool has_skipped_dead_letters = false;
    std::uint64_t skipped_cancelled = 0;
    std::uint64_t waiting = 0;             // in retry queues; counted if has_found_none()
    std::optional<exit_code> problem = {}; // has been reported
    int ended_by = 0;                      // a signal
    bool is_in_doubt = false;              // tasks may be missed or duplicated; has been reported

    /// True if another reader may have tasks that this run should have seen.
    bool is_partial() const { return held_elsewhere > 0 || has_company; }
    /// True if a signal or an error has ended the run, so it cannot tell what the queue lacks.
    bool is_cut_short() const { return problem || ended_by != 0; }
    /// True if the run came to its end, and found no task or none for one of the names.
    bool has_found_none() const;
};

/// Returns a hint for each other place that holds tasks which the user may have expected here.
std::vector<std::string> render_hints(const inspection_result& result,
                                      const failed_options& options);

/// The last line: `3 retried, 1 not found`.
std::string render_summary(const inspection_result& result, const failed_options& options);

int exit_status_of(const inspection_result& result);

} // namespace taskwire::tools::failed

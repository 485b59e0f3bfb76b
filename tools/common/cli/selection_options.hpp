#pragma once

#include <common/cli/option.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/task_selection.hpp>

#include <cstdint>
#include <string>
#include <vector>

/// How a command gets its task_selection, and reports what that has not found.
namespace taskwire::tools {

/// The values as they were typed.
struct selection_options {
    std::vector<std::string> ids = {}; // a command adds its ID operands
    std::string id_file = {};
    std::vector<std::string> headers = {};
    std::vector<std::string> reply_queues = {};
    std::string body_pattern = {};
};

/// Inserts the selection options as the table's first group. Only the command line sets them,
/// because `header` and `reply-to` are also settings of producers.
void add_selection_options(command_table& table, selection_options& out);

/// Reads the file of ids, if there is one. *Errors*: throws usage_error.
task_selection make_selection(const selection_options& options);

/// `tasks` says what was searched: "ready task in 'mails'".
void report_missing_ids(reporter& log, std::string_view tasks, const std::vector<std::string>& ids,
                        bool has_filters);
void report_no_match(reporter& log, std::string_view tasks, const task_selection& selection);

/// Applies a selection, and remembers what it has found. *Lifetimes*: the selection is borrowed.
class task_search {
  public:
    explicit task_search(const task_selection& selection) : selection_(selection) {}

    /// True if the task is selected.
    bool check(const delivery& task);
    /// Records a selected task that somebody else has found.
    void note_found(std::string_view id);
    std::uint64_t found_count() const { return found_count_; }
    std::vector<std::string> missing_ids() const;

    /// Reports the ids that were not found, or that nothing matches. Returns false if an id was not
    /// found.
    bool report(reporter& log, std::string_view tasks) const;

  private:
    const task_selection& selection_;
    std::set<std::string_view> found_ids_; // views into the selection
    std::uint64_t found_count_ = 0;
};

} // namespace taskwire::tools

#pragma once

#include <common/cli/option.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/task_selection.hpp>

#include <cstdint>
#include <string>
#include <vector>

/// The options that build a task_selection, and the messages for a selection that finds nothing.
namespace taskwire::tools {

/// The values of the selection options, as the user typed them.
struct selection_options {
    std::vector<std::string> ids = {}; // from --id, and from a command's ID operands
    std::string id_file = {};
    std::vector<std::string> headers = {};
    std::vector<std::string> reply_queues = {};
    std::string body_pattern = {};
};

/// Inserts the selection options as the table's first group. They are read only from the command
/// line: in the environment or a configuration file, `header` and `reply-to` are meant for
/// producers.
void add_selection_options(command_table& table, selection_options& out);

/// Builds the selection, which includes reading the --id-file. *Errors*: throws usage_error.
task_selection make_selection(const selection_options& options);

/// `tasks` describes the searched tasks for the message, such as "ready task in 'mails'".
void report_missing_ids(reporter& log, std::string_view tasks, const std::vector<std::string>& ids,
                        bool has_filters);
void report_no_match(reporter& log, std::string_view tasks, const task_selection& selection);

/// Checks tasks against a selection, and remembers the matches.
/// *Lifetimes*: the selection is borrowed.
class task_search {
  public:
    explicit task_search(const task_selection& selection) : selection_(selection) {}

    /// Returns true, and records the task as found, if the task matches the selection.
    bool check(const delivery& task);
    /// Records a matching task that was found without check(), for example by a worker.
    void note_found(std::string_view id);
    std::uint64_t found_count() const { return found_count_; }
    std::vector<std::string> missing_ids() const;
    /// True if the selection names ids and all were found, so that no other task matters.
    bool has_found_named_ids() const { return selection_.ids && missing_ids().empty(); }

    /// Reports the ids that were not found, or that nothing matches. Returns false if an id was not
    /// found.
    bool report(reporter& log, std::string_view tasks) const;

  private:
    const task_selection& selection_;
    std::set<std::string_view> found_ids_; // views into the selection
    std::uint64_t found_count_ = 0;
};

} // namespace taskwire::tools

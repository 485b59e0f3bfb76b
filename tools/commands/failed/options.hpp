#pragma once

#include <commands/failed/selection.hpp>
#include <common/cli/selection_options.hpp>
#include <common/cli/shared_options.hpp>
#include <common/task_format/retry_delays.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::failed {

enum class action { list, show, retry, remove };

/// The command line of `taskwire failed`.
struct failed_options {
    shared_options shared;
    std::string queue;
    std::string failed_queue;
    std::string api_url;
    action what = action::list;
    std::vector<std::string> ids; // whole or abbreviated; none: all tasks
    task_selection tasks;
    selection which;
    /// The workers' retry delays, from which the names of the retry queues are derived.
    retry_delays retries;
    std::size_t count_max = 1000; // of tasks to list, retry or delete; 0: no limit
    bool shows_summary = false;   // no action was given, so summarize the errors
    bool json = false;
    bool body_only = false;    // `show`
    bool is_confirmed = false; // --yes
    bool is_unchecked = false;

    bool changes_tasks() const { return what == action::retry || what == action::remove; }
    bool names_tasks() const { return !ids.empty() || tasks.ids; }
    bool changes_all() const { return changes_tasks() && !names_tasks(); }
    bool skips_cancelled() const { return what == action::retry && changes_all() && !which.error; }
    bool has_filters() const { return !which.is_everything() || tasks.has_filters(); }
    /// True if only the first `count_max` tasks of the queue matter.
    bool lists_head() const {
        return what == action::list && !shows_summary && !names_tasks() && !has_filters();
    }
    bool needs_confirmation() const {
        return what == action::remove && !names_tasks() && !is_confirmed;
    }
};

/// Reads the command line (without the words before QUEUE), the environment and the file of
/// --config. Returns the text that --help or --version asks for; nothing if the tool is to go on.
/// *Errors*: throws usage_error.
std::optional<std::string> parse_failed_options(const std::vector<std::string>& arguments,
                                                failed_options& out);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::failed

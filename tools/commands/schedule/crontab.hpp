#pragma once

#include <commands/schedule/recurrence.hpp>

#include <vector>

/// Entries and their files. *Errors*: the parsers throw usage_error, which names the field.
namespace taskwire::tools::schedule {

struct entry {
    recurrence when;
    std::string queue;
    std::string body;
    std::string name = {}; // may be ""
    std::string when_text = {};
    std::size_t line = 0; // 0 on the command line

    /// Identifies the entry across schedulers: a hash of its queue and name, or `unnamed_key` if it
    /// has no name.
    std::string key = {};
    std::string unnamed_key = {}; // a hash of its times, queue and body
    std::string times_hash = {};

    /// Describes the entry for the log. It leaves out the body, which may be secret.
    std::string label() const;
    /// The id of the task for the run at `time`.
    std::string task_id(instant time) const;
};

/// An entry from the command line. The caller checks `queue`.
entry parse_entry(std::string_view expression, const zone& local, std::string_view queue,
                  std::string_view body, std::string_view name = {});

/// The entries in `text`, as read_text_file() returns it. `local` applies until a CRON_TZ line.
/// Messages start with `path` and the line. A repeated entry is left out, with a warning; a
/// repeated name is an error.
std::vector<entry> parse_crontab(std::string_view text, std::string_view path, zone local,
                                 std::vector<std::string>& warnings);

/// Adds a warning if the entry may be from Quartz, which numbers the days of the week differently.
void warn_of_quartz(const entry& parsed, std::vector<std::string>& warnings);

/// Refuses a QUEUE that is no valid name, or that leaves no room for its state queue.
void check_scheduled_queue(const std::string& queue);

} // namespace taskwire::tools::schedule

#pragma once

#include <schedule/recurrence.hpp>

#include <vector>

/// The syntax of a schedule. *Errors*: the parsers throw usage_error, which names the field.
namespace taskwire::tools::schedule {

struct entry {
    recurrence when;
    std::string queue;
    std::string body;
    std::string key;   // a hash of the above, by which all schedulers know the entry
    std::string label; // for the log: WHEN and QUEUE, but not the body, which may be secret

    /// The id of the task for the run at `time`.
    std::string task_id(instant time) const;
};

/// An entry from the command line. The caller checks `queue`.
entry parse_entry(std::string_view when, const zone& local, std::string_view queue,
                  std::string_view body);

/// The entries in `text`, as read_text_file() returns it. `local` applies until a CRON_TZ line.
/// Messages start with `path` and the line. A repeated entry is left out, with a warning.
std::vector<entry> parse_crontab(std::string_view text, std::string_view path, zone local,
                                 std::vector<std::string>& warnings);

/// Refuses a QUEUE that is no valid name, or that leaves no room for its state queue.
void check_scheduled_queue(const std::string& queue);

} // namespace taskwire::tools::schedule

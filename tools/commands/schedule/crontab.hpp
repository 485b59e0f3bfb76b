#pragma once

#include <commands/schedule/recurrence.hpp>

#include <vector>

/// Schedule entries, and their parsers for the command line and for --file.
/// *Errors*: the parsers throw usage_error, which names the invalid field.
namespace taskwire::tools::schedule {

struct entry {
    recurrence when;
    std::string queue;
    std::string body;
    std::string name = {}; // "" if the entry has no name
    std::string when_text = {};
    std::size_t line = 0; // the line in --file; 0 for an entry on the command line

    /// Identifies the entry across schedulers: a hash of its queue and name, or `unnamed_key` if it
    /// has no name.
    std::string key = {};
    std::string unnamed_key = {}; // a hash of the entry's times, queue and body
    std::string times_hash = {};

    /// Describes the entry for the log. It leaves out the body, which may be secret.
    std::string label() const;
    /// The id of the task for the run at `time`.
    std::string task_id(instant time) const;
};

struct crontab {
    std::vector<entry> entries;
    std::vector<std::string> errors = {}; // one for each entry that is skipped
};

/// Builds an entry from its parts. The caller must check `queue` with check_scheduled_queue().
entry parse_entry(std::string_view expression, const zone& local, std::string_view queue,
                  std::string_view body, std::string_view name = {});

/// Parses the entries in `text`, which comes from read_text_file(). The zone `local` applies up to
/// the first CRON_TZ line. Errors and warnings start with `path` and the line number. A repeated
/// entry is left out, with a warning; a repeated name is an error. An entry with ambiguous days of
/// the week is skipped if there are other entries, and is an error otherwise.
crontab parse_crontab(std::string_view text, std::string_view path, zone local,
                      std::vector<std::string>& warnings);

/// Throws if QUEUE is not a valid name, or if the name QUEUE.schedule would be too long.
void check_scheduled_queue(const std::string& queue);

} // namespace taskwire::tools::schedule

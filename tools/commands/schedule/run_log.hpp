#pragma once

#include <commands/schedule/planner.hpp>
#include <common/console/reporter.hpp>

namespace taskwire::tools::schedule {

/// Reports what this scheduler has published and skipped, in the log and as metrics.
/// *Lifetimes*: the reporter is borrowed.
class run_log {
  public:
    run_log(reporter& log, bool is_json) : log_(log), is_json_(is_json) {}

    void on_loaded(const std::vector<entry>& entries, instant now);
    void on_published(const turn_plan& turn);
    /// Takes each entry's last run from `shared`, which includes the runs of other schedulers.
    void on_recorded(const turn_plan& turn, history& shared);

    /// Returns the metrics in the text format of Prometheus.
    std::string metrics(bool is_connected, bool is_ready, bool has_reload_failed) const;

  private:
    struct entry_gauge {
        std::string labels;
        std::optional<instant> last_run;
    };

    void log_run(const entry& source, instant time);
    void log_skipped(const entry& source, const skipped_runs& runs);

    reporter& log_;
    bool is_json_;
    std::map<std::string, entry_gauge> entries_; // by entry::key
    std::uint64_t published_count_ = 0;
    std::uint64_t skipped_count_ = 0;
};

} // namespace taskwire::tools::schedule

#include <commands/schedule/run_log.hpp>

#include <common/cli/log_record.hpp>
#include <common/console/journal.hpp>
#include <common/encoding/text.hpp>
#include <common/health/metric_label.hpp>

#include <format>
#include <set>
#include <utility>

namespace taskwire::tools::schedule {

void run_log::on_loaded(const std::vector<entry>& entries, instant now) {
    std::map<std::string, entry_gauge> previous = std::exchange(entries_, {});
    std::set<std::string> zones;
    instant next = instant::max();
    for (const entry& each : entries) {
        entries_[each.key] = {
            health::format_label("queue", each.queue) + "," +
                health::format_label("entry", each.name.empty() ? each.key : each.name),
            previous[each.key].last_run};
        zones.insert(each.when.local.name());
        next = std::min(next, each.when.next(now));
    }
    if (next != instant::max())
        log_.info(std::format("scheduling {} {} in time zone {}; the next run is at {}",
                              entries_.size(), entries_.size() == 1 ? "entry" : "entries",
                              joined(zones, ", "), format_utc(next)));
}

void run_log::on_published(const turn_plan& turn) {
    if (turn.other_clock)
        log_.warning_once("clock",
                          std::format("a scheduler has already reached {}, but it is {} "
                                      "here; runs may be repeated until all clocks agree",
                                      format_utc(*turn.other_clock), format_utc(turn.now)));
    for (const entry_plan& each : turn.entries)
        if (each.skipped)
            log_skipped(*each.source, *each.skipped);
    for (const std::vector<planned_run>& batch : turn.batches()) {
        for (const planned_run& run : batch) {
            const entry_plan& plan = turn.entries[run.entry_index];
            if (plan.confirmed > 0 && run.time <= plan.runs[plan.confirmed - 1])
                log_run(*plan.source, run.time);
        }
    }
}

void run_log::on_recorded(const turn_plan& turn, history& shared) {
    for (const entry_plan& each : turn.entries)
        if (const auto gauge = entries_.find(each.source->key); gauge != entries_.end())
            gauge->second.last_run = entry_history(shared, *each.source, turn.now).last_run();
}

void run_log::log_run(const entry& source, instant time) {
    ++published_count_;
    const std::string id = source.task_id(time);
    const std::string text =
        std::format("{}: published the run of {} as task {}", source.label(), format_utc(time), id);
    if (!is_json_)
        log_.info(text);
    else if (log_.verbosity() >= 0)
        log_.line().print(log_record("info", "published")
                              .text("task", id)
                              .text("queue", source.queue)
                              .text("name", source.name)
                              .text("scheduled_at", format_utc(time))
                              .text("message", text)
                              .line());
}

void run_log::log_skipped(const entry& source, const skipped_runs& runs) {
    skipped_count_ += runs.count;
    const std::string first = format_utc(runs.first);
    const std::string last = format_utc(runs.last);
    const bool is_counted = runs.count <= catch_up_max;
    const std::string summary =
        runs.count == 1 ? "1 missed run, at " + first
                        : std::format("{}{} missed runs, from {} to {}", is_counted ? "" : "over ",
                                      std::min(runs.count, catch_up_max), first, last);
    const std::string text = std::format("{}: skipped {}; see --catch-up", source.label(), summary);
    if (!is_json_)
        log_.warning(text);
    else if (log_.verbosity() >= 0)
        log_.line().print(
            with_journal_priority("warning", log_record("warning", "skipped")
                                                 .text("queue", source.queue)
                                                 .text("name", source.name)
                                                 .text("first", first)
                                                 .text("last", last)
                                                 .number("count", runs.count, is_counted)
                                                 .text("message", text)
                                                 .line()));
}

std::string run_log::metrics(bool is_connected, bool is_ready, bool has_reload_failed) const {
    std::string text;
    const auto add = [&text](std::string_view name, std::string_view help, std::uint64_t value) {
        text +=
            std::format("# HELP {0}{1} {2}\n# TYPE {0}{1} {3}\n{0}{1} {4}\n", "taskwire_schedule_",
                        name, help, name.ends_with("_total") ? "counter" : "gauge", value);
    };
    add("published_total", "Runs that this scheduler has published.", published_count_);
    add("skipped_total", "Missed runs that this scheduler has skipped.", skipped_count_);
    add("entries", "Entries in the schedule.", entries_.size());
    add("connected", "1 while the broker is connected.", is_connected ? 1 : 0);
    add("ready", "1 while /ready succeeds.", is_ready ? 1 : 0);
    add("reload_failed", "1 if the last reload failed.", has_reload_failed ? 1 : 0);

    constexpr std::string_view last_run = "taskwire_schedule_last_run_timestamp_seconds";
    text += std::format(
        "# HELP {0} The last run that any scheduler has published.\n# TYPE {0} gauge\n", last_run);
    for (const auto& [key, gauge] : entries_)
        if (gauge.last_run)
            text += std::format("{}{{{}}} {}\n", last_run, gauge.labels,
                                gauge.last_run->time_since_epoch().count());
    return text;
}

} // namespace taskwire::tools::schedule

#include <commands/worker/report/metrics.hpp>

#include <common/health/metric_label.hpp>

#include <algorithm>
#include <format>
#include <string_view>

namespace taskwire::tools::health {

void metrics::add_queue(const std::string& name) {
    queues_.push_back({format_label("queue", name)});
}

void metrics::on_event(const scheduling::task_event& what) {
    tally& of = queues_[what.queue.value_or(0)];
    if (what.waited)
        of.wait_times.add(*what.waited);
    if (what.kind != scheduling::event_kind::over)
        return;
    ++of.by_outcome[what.end.outcome];
    if (!is_finished(what.end.outcome) || !what.exit_status) // no command has ended
        return;
    of.run_times.add(what.end.wall_time);
}

std::uint64_t metrics::count_of(std::size_t queue, scheduling::task_outcome outcome) const {
    const auto found = queues_[queue].by_outcome.find(outcome);
    return found != queues_[queue].by_outcome.end() ? found->second : 0;
}

void metrics::histogram::add(std::chrono::milliseconds time) {
    const auto* const bound = std::ranges::lower_bound(bounds_ms, time.count());
    ++counts[static_cast<std::size_t>(bound - bounds_ms.begin())];
    sum += time;
}

std::string metrics::histogram::render(const std::string& name, const std::string& label) const {
    // Without a precision, 100000 would be written as 1e+05.
    const auto in_seconds = [](std::int64_t ms) {
        return std::format("{:.15g}", static_cast<double>(ms) / 1000);
    };
    std::string text;
    std::uint64_t count = 0;
    for (std::size_t at = 0; at < counts.size(); ++at) {
        count += counts[at];
        const std::string bound = at < bounds_ms.size() ? in_seconds(bounds_ms[at]) : "+Inf";
        text += std::format("{}_bucket{{{},le=\"{}\"}} {}\n", name, label, bound, count);
    }
    return text + std::format("{0}_sum{{{1}}} {2}\n{0}_count{{{1}}} {3}\n", name, label,
                              in_seconds(sum.count()), count);
}

std::string metrics::render(const gauges& now) const {
    std::string text;
    std::string name;
    const auto begin = [&](std::string_view next, std::string_view type, std::string_view help) {
        name = std::format("taskwire_{}", next);
        text += std::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type);
    };
    const auto add = [&](std::string_view labels, auto value) {
        text += std::format("{}{} {}\n", name, labels, value);
    };
    const auto add_counts = [&](auto member) {
        for (std::size_t queue = 0; queue < queues_.size(); ++queue)
            if (const auto count = now.tasks[queue].*member)
                add("{" + queues_[queue].label + "}", *count);
    };

    begin("tasks_total", "counter", "Attempts that have ended, by their outcome.");
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        for (const scheduling::task_outcome outcome : scheduling::all_outcomes)
            add(std::format("{{{},outcome=\"{}\"}}", queues_[queue].label, name_of(outcome)),
                count_of(queue, outcome));
    begin("task_duration_seconds", "histogram", "Time that a command has run for a task.");
    for (const tally& each : queues_)
        text += each.run_times.render(name, each.label);
    begin("task_wait_seconds", "histogram", "Time that a task was ready before it started.");
    for (const tally& each : queues_)
        text += each.wait_times.render(name, each.label);
    begin("tasks_ready", "gauge", "Tasks in the queue that no worker has taken.");
    add_counts(&task_counts::ready);
    begin("tasks_waiting", "gauge", "Retries and delayed tasks in the known retry queues.");
    add_counts(&task_counts::waiting);
    begin("tasks_failed", "gauge", "Tasks in the failed queue.");
    add_counts(&task_counts::failed);
    begin("running", "gauge", "Slots that have a task or a batch.");
    add("", now.running);
    begin("slots", "gauge", "Commands that may run at a time.");
    add("", now.slots);
    begin("oldest_running_seconds", "gauge", "Age of the oldest command that runs.");
    add("", now.oldest_running.count());
    if (now.is_shared_limit_reached) {
        begin("shared_limit_reached", "gauge", "1 while a task waits for a shared limit.");
        add("", *now.is_shared_limit_reached ? 1 : 0);
    }
    begin("connected", "gauge", "1 while /live answers with 200.");
    add("", now.is_connected ? 1 : 0);
    begin("ready", "gauge", "1 while /ready answers with 200.");
    add("", now.is_ready ? 1 : 0);
    begin("reconnects_total", "counter", "Connections that were opened again after a loss.");
    add("", reconnect_count_);
    return text;
}

} // namespace taskwire::tools::health

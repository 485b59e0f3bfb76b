#include <queues/stats/status_text.hpp>

#include <common/encoding/json_text.hpp>
#include <common/units/duration.hpp>
#include <common/units/number.hpp>

#include <algorithm>
#include <format>
#include <ranges>

namespace taskwire::tools::stats {

namespace {

std::string_view name_of(queue_state state) {
    switch (state) {
    case queue_state::available:
        return "available";
    case queue_state::missing:
        return "missing";
    case queue_state::unavailable:
        return "unavailable";
    case queue_state::forbidden:
        break;
    }
    return "forbidden";
}

std::string spell_state(const queue_status& status) {
    if (status.state != queue_state::available)
        return std::string(name_of(status.state));
    return !status.is_paused ? "?" : *status.is_paused ? "paused" : "active";
}

/// Formats a count that is only a lower bound if some workers or consumers have not answered.
std::string spell_least(std::uint64_t known, const queue_status& status) {
    const bool is_exact = status.total(&worker_report::running).has_value();
    return is_exact ? grouped(known) : known == 0 ? "?" : grouped(known) + "+";
}

text_row row_of(const worker_report& worker) {
    return {std::format("{}:{}", worker.host, worker.pid),
            worker.version,
            std::format("{}/{}", worker.busy, worker.slots),
            worker.oldest_tasks.empty() ? "-" : format_duration(worker.oldest_tasks.front().age),
            grouped(worker.done),
            grouped(worker.retried),
            grouped(worker.failed),
            !worker.not_ready.empty()    ? worker.not_ready
            : worker.waiting_for.empty() ? "ready"
                                         : "waiting for " + worker.waiting_for};
}

} // namespace

std::string spell_count(count number) {
    return number ? grouped(*number) : "?";
}

std::string count_of(std::uint64_t number, std::string_view noun) {
    return std::format("{} {}{}", grouped(number), noun, number == 1 ? "" : "s");
}

std::vector<queue_column> queue_columns() {
    using status = const queue_status&;
    return {{"QUEUE", '<', &queue_status::queue},
            {"READY", '>', [](status each) { return spell_count(each.ready); }},
            {"RUNNING", '>',
             [](status each) { return spell_least(each.sum(&worker_report::running), each); }},
            {"WAITING", '>',
             [](status each) {
                 return spell_count(each.waiting) + (each.is_lower_bound() ? "+" : "");
             }},
            {"FAILED", '>', [](status each) { return spell_count(each.failed); }},
            {"WORKERS", '>', [](status each) { return spell_least(each.workers.size(), each); }},
            {"STATE", '<', spell_state}};
}

std::vector<text_row> queue_rows(const std::vector<queue_column>& columns,
                                 const std::vector<queue_status>& queues) {
    std::vector<text_row> rows(queues.size() + 1);
    for (const queue_column& column : columns) {
        rows.front().emplace_back(column.heading);
        for (std::size_t index = 0; index < queues.size(); ++index)
            rows[index + 1].push_back(column.cell_of(queues[index]));
    }
    return rows;
}

std::string alignments_of(const std::vector<queue_column>& columns) {
    return columns | std::views::transform(&queue_column::alignment) |
           std::ranges::to<std::string>();
}

std::vector<std::string> worker_lines(const std::vector<queue_status>& queues) {
    std::vector<text_row> rows{
        {"WORKER", "VERSION", "BUSY", "OLDEST", "DONE", "RETRIED", "FAILED", "STATE"}};
    const bool names_queues = queues.size() > 1;
    if (names_queues)
        rows.front().insert(rows.front().begin(), "QUEUE");
    for (const queue_status& each : queues) {
        for (const worker_report& worker : each.workers) {
            rows.push_back(row_of(worker));
            if (names_queues)
                rows.back().insert(rows.back().begin(), each.queue);
        }
    }
    if (rows.size() == 1)
        return {};
    return align_rows(rows, names_queues ? "<<<>>>>><" : "<<>>>>><");
}

std::vector<std::string> remarks_on(const queue_status& status) {
    std::vector<std::string> result;
    const auto add = [&](const std::string& text) { result.push_back(status.queue + ": " + text); };
    if (const std::uint64_t held = status.sum(&worker_report::prefetched); held > 0)
        add(std::format("workers hold {} that they have not started", count_of(held, "more task")));
    if (const std::uint64_t silent = status.silent_workers.value_or(0); silent > 0)
        add(std::format("{} did not answer in time", count_of(silent, "worker")));
    if (const std::uint64_t others = status.other_consumers().value_or(0); others > 0)
        add(std::format("no answer accounts for {}, such as other clients or those of a dead "
                        "node",
                        count_of(others, "consumer")));
    for (const std::string& each : status.notes)
        add(each);
    if (status.held_back > 0)
        result.push_back(describe_held_back(status));
    if (status.held_back_failed > 0)
        add(std::format("the broker holds back {}, which no command can read now",
                        count_of(status.held_back_failed, "failed task")));
    return result;
}

std::string describe_unchecked(const std::vector<queue_status>& queues) {
    if (std::ranges::any_of(queues, &queue_status::is_lower_bound))
        return "without a worker to ask, leases and non-default retry delays were not checked; see "
               "--retry and --api-url";
    const auto first = std::ranges::find_if(queues, &queue_status::may_have_lost_lease);
    return first == queues.end() ? "" : describe_lost_lease(first->queue);
}

std::string describe_lost_lease(const std::string& queue) {
    return std::format("a worker that does not answer may have left a long task in a lease; if it "
                       "has died, the task returns to '{}' within its --lease",
                       queue);
}

std::string describe_held_back(const queue_status& status) {
    return std::format("the broker holds back {} in '{}', for a delivery time or a delayed retry",
                       count_of(status.held_back, "task"), status.queue);
}

std::string describe_held_tasks(const queue_status& status) {
    const std::uint64_t running = status.sum(&worker_report::running);
    const std::uint64_t unstarted = status.sum(&worker_report::prefetched);
    const bool has_others = status.other_consumers() > 0U || status.silent_workers > 0U;
    if (running + unstarted == 0)
        return has_others
                   ? std::format("consumers that did not answer may still hold tasks of '{}'",
                                 status.queue)
                   : "";
    return std::format("workers still hold {}{} of '{}': {} running, {} not started",
                       has_others ? "at least " : "", count_of(running + unstarted, "task"),
                       status.queue, running, unstarted);
}

std::string render_text(const std::vector<queue_status>& queues) {
    const std::vector<queue_column> columns = queue_columns();
    std::string result =
        join_lines(align_rows(queue_rows(columns, queues), alignments_of(columns)));
    std::vector<std::string> remarks;
    for (const queue_status& each : queues)
        for (std::string& remark : remarks_on(each))
            remarks.push_back(std::move(remark));
    if (std::string unchecked = describe_unchecked(queues); !unchecked.empty())
        remarks.push_back(std::move(unchecked));
    for (const std::string& part : {join_lines(worker_lines(queues)), join_lines(remarks)})
        result += part.empty() ? "" : "\n" + part;
    return result;
}

std::string render_json(const queue_status& status) {
    using object = nlohmann::ordered_json;
    const auto or_null = [](const auto& value) { return value ? object(*value) : object(); };
    const bool may_be_waiting = status.waiting == 0U && status.is_lower_bound();
    object workers = object::array();
    for (const worker_report& each : status.workers)
        workers.push_back(to_json(each));
    std::string line;
    append_json(line, {{"queue", status.queue},
                       {"state", name_of(status.state)},
                       {"ready", or_null(status.ready)},
                       {"running", or_null(status.total(&worker_report::running))},
                       {"prefetched", or_null(status.total(&worker_report::prefetched))},
                       {"waiting", may_be_waiting ? object() : or_null(status.waiting)},
                       {"failed", or_null(status.failed)},
                       {"paused", or_null(status.is_paused)},
                       {"consumers", or_null(status.consumers)},
                       {"other_consumers", or_null(status.other_consumers())},
                       {"silent_workers", or_null(status.silent_workers)},
                       {"workers", std::move(workers)}});
    return line + "\n";
}

} // namespace taskwire::tools::stats

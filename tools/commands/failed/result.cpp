#include <commands/failed/result.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/units/number.hpp>

#include <algorithm>
#include <csignal>
#include <format>

namespace taskwire::tools::failed {

namespace {

constexpr std::size_t named_queue_count_max = 5;

std::string count_listed(const inspection_result& result, const failed_options& options) {
    const std::size_t count = result.listed.size();
    if (result.ended_by != 0)
        return std::format("{} listed", count);
    if (count == 0 && !options.has_filters() && !options.names_tasks() && result.skipped.empty() &&
        !result.is_partial())
        return std::format("no tasks in {}", options.failed_queue);
    std::string line = std::format("{} of {} tasks in {}", grouped(count), grouped(result.present),
                                   options.failed_queue);
    if (options.count_max != 0 && count >= options.count_max && count < result.present)
        line += "; --limit 0 lists all";
    return line;
}

std::string count_tasks(std::uint64_t count) {
    return std::format("{} {}", grouped(count), count == 1 ? "task" : "tasks");
}

} // namespace

bool inspection_result::has_found_none() const {
    if (is_cut_short())
        return false;
    return matched == 0 || !missing.empty();
}

std::vector<std::string> render_hints(const inspection_result& result,
                                      const failed_options& options) {
    std::vector<std::string> hints;
    std::uint64_t unnamed = 0;
    for (const auto& [queue, count] : result.skipped) {
        if (hints.size() == named_queue_count_max) {
            unnamed += count;
            continue;
        }
        const bool is_retry = options.what == action::retry && options.changes_all();
        hints.push_back(std::format(
            "skipped {} of queue '{}'; {}: {}", count_tasks(count), queue,
            is_retry ? "to retry those" : "see",
            suggested_command("failed", "--failed-queue=" + shell_word(options.failed_queue) + " " +
                                            shell_operands({queue}) +
                                            (is_retry ? " retry all" : ""))));
    }
    if (unnamed > 0)
        hints.push_back(std::format("skipped {} of other queues", count_tasks(unnamed)));
    if (result.has_skipped_dead_letters) {
        hints.push_back(
            options.what == action::retry
                ? std::format("to put every message into '{}', whatever its queue: ",
                              options.queue) +
                      suggested_command("move",
                                        shell_operands({options.failed_queue, options.queue}))
                : "to delete every message, whatever its queue: " +
                      suggested_command("purge", shell_operands({options.failed_queue})));
    }
    if (result.skipped_cancelled > 0)
        hints.push_back(std::format("skipped {} that had been cancelled; --error ^cancelled "
                                    "selects those",
                                    count_tasks(result.skipped_cancelled)));
    if (result.has_reached_limit && options.changes_tasks() && result.checked < result.present)
        hints.push_back(std::format("stopped at --limit {}", options.count_max));
    if (result.waiting > 0) {
        hints.push_back(std::format(
            "{} of '{}' {} still waiting for a retry or a delayed start{}",
            count_tasks(result.waiting), options.queue, result.waiting == 1 ? "is" : "are",
            options.what == action::retry ? "; taskwire move --retries runs retries now" : ""));
    }
    return hints;
}

std::string render_summary(const inspection_result& result, const failed_options& options) {
    std::string line;
    switch (options.what) {
    case action::list:
        line = count_listed(result, options);
        break;
    case action::show:
        line = result.shown.empty() ? "nothing to show" : "1 shown";
        break;
    case action::retry:
        line = std::format("{} retried", result.done);
        break;
    case action::remove:
        line = std::format("{} deleted", result.done);
        break;
    }
    const auto add = [&line](std::uint64_t count, const char* what) {
        if (count > 0)
            line += std::format(", {} {}", count, what);
    };
    add(result.revived, "of which had been cancelled");
    add(result.not_done, "left");
    if (result.is_cut_short())
        add(result.present - std::min(result.present, result.checked + result.held_elsewhere),
            "not checked");
    add(result.missing.size(), "not found");
    add(result.ambiguous.size(), "ambiguous");
    add(result.held_elsewhere, "held by another reader");
    return line;
}

int exit_status_of(const inspection_result& result) {
    if (result.ended_by == SIGINT)
        return exit_by_signal(SIGINT);
    if (result.problem)
        return to_int(*result.problem);
    if (result.ended_by != 0 || result.not_done > 0 || result.is_partial() || result.is_in_doubt)
        return to_int(exit_code::temporary);
    const bool is_found = result.missing.empty() && result.ambiguous.empty();
    return to_int(is_found ? exit_code::ok : exit_code::failed_tasks);
}

} // namespace taskwire::tools::failed

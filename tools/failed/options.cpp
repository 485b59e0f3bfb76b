#include <failed/options.hpp>

#include <broker/queues.hpp>
#include <broker/retry_delays.hpp>
#include <cli/nearest_name.hpp>
#include <cli/takes.hpp>
#include <failed/help_text.hpp>
#include <units/duration.hpp>

#include <fmt/format.h>

#include <utility>

namespace taskwire::tools::failed {

namespace {

std::string parse_age(const std::string& text, std::chrono::seconds& out) {
    std::chrono::milliseconds time{0};
    std::string fault = parse_duration(text, time);
    out = std::chrono::duration_cast<std::chrono::seconds>(time);
    return fault;
}

option_group selection_options(failed_options& out) {
    return {"Selection",
            {{"--error", takes::parsed("REGEX", out.which.error, parse_pattern),
              "Select tasks whose error matches REGEX (grep -E)"},
             {"--exit", takes::number(out.which.exit_status, {0, 255}),
              "Select tasks whose command exited with status N"},
             {"--older", takes::parsed("TIME", out.which.older_than, parse_age),
              "Select tasks that failed more than TIME ago"},
             {"--failed-queue", takes::text("NAME", out.failed_queue),
              "Queue to read (default: QUEUE.failed)"},
             {"--retry",
              takes::parsed("TIMES", out.retries, parse_retry_delays,
                            spell_retry_delays(out.retries), {"none"}),
              "Retry delays that your workers use",
              "If no failed task is found, this is used to count the tasks that are waiting for a "
              "retry."}}};
}

option_group action_options(failed_options& out) {
    return {"Actions",
            {{"--limit", takes::number(out.count_max, {0}), "List at most N tasks; 0 lists all"},
             {"--json", takes::nothing(out.json), "Print one JSON object per task (ls and show)"},
             {"--body", takes::nothing(out.body_only), "With show, print only the body",
              "With ls --json, print whole tasks in the format of taskwire producer --jsonl."},
             {"-y,--yes", takes::nothing(out.is_confirmed),
              "Do not ask for confirmation before rm all"}}};
}

command_table table_of(failed_options& out) {
    command_table table{.name = "failed",
                        .help = help_text(),
                        .groups = {selection_options(out), action_options(out)},
                        .section = "worker",
                        .operands = "a QUEUE or ID",
                        .actions = {"ls", "show", "retry", "rm"}};
    add_shared_options(table, out.shared, {.has_queue_type = false});
    return table;
}

action parse_action(const std::string& word) {
    for (const auto& [name, what] :
         {std::pair{"ls", action::list}, std::pair{"show", action::show},
          std::pair{"retry", action::retry}, std::pair{"rm", action::remove}}) {
        if (word == name)
            return what;
    }
    if (const std::string meant = nearest_name(word, {"ls", "show", "retry", "rm"}); !meant.empty())
        throw usage_error(fmt::format("unknown action '{}'; did you mean {}?", word, meant),
                          {word, {meant}});
    throw usage_error(
        fmt::format("'{}' is not one of ls, show, retry, rm; QUEUE comes before the action", word));
}

/// QUEUE, what to do, and with which tasks.
void take_operands(std::vector<std::string> words, failed_options& out) {
    if (words.empty())
        throw usage_error("QUEUE is missing");
    check_queue(words.front());
    out.queue = words.front();
    out.shows_summary = words.size() == 1 && !out.json;
    if (words.size() > 1) {
        out.what = parse_action(words[1]);
        out.ids.assign(words.begin() + 2, words.end());
    }
    const bool means_all = out.ids == std::vector<std::string>{"all"};
    switch (out.what) {
    case action::list:
        if (!out.ids.empty())
            throw usage_error("ls takes no ID; use show for one task");
        return;
    case action::show:
        if (out.ids.size() != 1)
            throw usage_error("show takes one ID");
        return;
    case action::retry:
    case action::remove:
        if (out.ids.empty())
            throw usage_error("give the IDs of the tasks, or 'all'");
        if (means_all)
            out.ids.clear();
    }
}

} // namespace

std::optional<std::string> parse_failed_options(const std::vector<std::string>& arguments,
                                                failed_options& out) {
    failed_options options;
    const command_line line =
        parse_command_line(table_of(options), arguments, options.shared.warnings);
    if (line.answer)
        return line.answer;
    take_operands(line.operands, options);
    check(options.shared);
    if (options.failed_queue.empty())
        options.failed_queue = failed_queue_of(options.queue);
    out = std::move(options);
    return std::nullopt;
}

command_table manual_table() {
    static failed_options options;
    return table_of(options);
}

} // namespace taskwire::tools::failed

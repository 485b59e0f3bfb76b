#include <commands/failed/options.hpp>

#include <commands/failed/help_text.hpp>
#include <common/cli/nearest_name.hpp>
#include <common/cli/takes.hpp>
#include <common/units/duration.hpp>
#include <queues/admin/work_queue_pass.hpp>
#include <queues/broker/queues.hpp>
#include <queues/broker/retry_delays.hpp>

#include <expected>
#include <format>
#include <utility>

namespace taskwire::tools::failed {

namespace {

std::expected<std::chrono::seconds, std::string> parse_age(const std::string& text) {
    return parse_duration(text).transform([](std::chrono::milliseconds time) {
        return std::chrono::duration_cast<std::chrono::seconds>(time);
    });
}

option_group failure_options(failed_options& out) {
    return {"Failures",
            {{"--error", takes::parsed("REGEX", out.which.error, parse_pattern),
              "Select tasks whose error matches REGEX (grep -E)",
              "An error that you paste from the list or the summary also selects its tasks."},
             {"--exit", takes::number(out.which.exit_status, {0, 255}),
              "Select tasks whose command exited with status N"},
             {"--older", takes::parsed("TIME", out.which.older_than, parse_age),
              "Select tasks known to have failed more than TIME ago"},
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
            {{"--limit", takes::number(out.count_max, {0}), "List at most N tasks; 0 lists all",
              "On the command line, it also limits retry and rm, which otherwise take all."},
             {"--json", takes::nothing(out.json), "Print one JSON object per task (ls and show)"},
             {"--body", takes::nothing(out.body_only), "With show, print only the body",
              "With ls --json, print whole tasks in the format of taskwire producer --jsonl."},
             {"-y,--yes", takes::nothing(out.is_confirmed),
              "Do not ask for confirmation before rm all"},
             admin::unchecked_option(out.is_unchecked)}};
}

command_table table_of(failed_options& out, selection_options& selected) {
    command_table table{.name = "failed",
                        .help = help_text(),
                        .groups = {failure_options(out), action_options(out)},
                        .section = "worker",
                        .operands = "a QUEUE or ID",
                        .actions = {"ls", "show", "retry", "rm"}};
    add_selection_options(table, selected);
    add_shared_options(table, out.shared, {.has_queue_type = false});
    management::add_api_option(table, out.api_url);
    table.typed_only.insert("--unchecked");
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
        throw usage_error(std::format("unknown action '{}'; did you mean {}?", word, meant),
                          {word, {meant}});
    throw usage_error(
        std::format("'{}' is not one of ls, show, retry, rm; QUEUE comes before the action", word));
}

/// Parses the operands: QUEUE, the action, and the ids of the tasks.
void take_operands(std::vector<std::string> words, selection_options selected,
                   failed_options& out) {
    if (words.empty())
        throw usage_error("QUEUE is missing");
    check_queue(words.front());
    out.queue = words.front();
    out.shows_summary = words.size() == 1 && !out.json && selected.ids.empty();
    if (words.size() > 1) {
        out.what = parse_action(words[1]);
        out.ids.assign(words.begin() + 2, words.end());
    }
    if (out.what == action::list && !out.ids.empty())
        throw usage_error("ls takes no ID; use show for one task");
    const bool means_all = out.changes_tasks() && out.ids == std::vector<std::string>{"all"};
    if (!means_all)
        selected.ids.insert(selected.ids.end(), out.ids.begin(), out.ids.end());
    out.ids.clear();
    if (selected.id_file.empty()) // a file has whole ids, which must not match as prefixes
        out.ids.swap(selected.ids);
    for (std::string& each : out.ids)
        if (each.ends_with(cut_mark) && each != cut_mark)
            each.resize(each.size() - cut_mark.size());
    out.tasks = make_selection(selected);
    if (out.what == action::show && out.ids.size() != 1)
        throw usage_error("show takes one ID");
    if (out.changes_tasks() && !means_all && !out.names_tasks())
        throw usage_error("give the IDs of the tasks, or 'all'");
}

void warn_of_unused_options(const command_line& line, failed_options& options) {
    std::vector<std::string>& warnings = options.shared.warnings;
    if (options.changes_tasks())
        warn_if_typed(line, {"--json", "--body"}, "with retry and rm", warnings);
    if (options.what != action::remove)
        warn_if_typed(line, {"--yes"}, "without rm", warnings);
    if (options.what == action::list && !options.json)
        warn_if_typed(line, {"--body"}, "without show or --json", warnings);
    if (options.what == action::show)
        warn_if_typed(line, {"--limit"}, "with show", warnings);
    if (options.what == action::show && options.body_only)
        warn_if_typed(line, {"--json"}, "with show --body", warnings);
}

/// Warns if --error ends in a status such as "exit status 1", as pasted from the summary. As a
/// regular expression, that text also matches "exit status 127". For `rm`, this is an error.
void check_for_longer_statuses(std::string_view pattern, failed_options& options) {
    for (int status = 1; status * 10 <= 255; ++status) {
        if (!pattern.ends_with(std::format("status {}", status)))
            continue;
        const std::string problem = std::format(
            "--error also matches longer numbers, such as status {0}0; --exit {0} does not",
            status);
        if (options.what == action::remove)
            throw usage_error(problem);
        options.shared.warnings.push_back(problem);
    }
}

} // namespace

std::optional<std::string> parse_failed_options(const std::vector<std::string>& arguments,
                                                failed_options& out) {
    failed_options options;
    selection_options selected;
    const command_line line =
        parse_command_line(table_of(options, selected), arguments, options.shared.warnings);
    if (line.answer)
        return line.answer;
    take_operands(line.operands, std::move(selected), options);
    if (options.changes_tasks() && !line.typed.contains("--limit"))
        options.count_max = 0;
    warn_of_unused_options(line, options);
    if (options.which.error && !options.which.exit_status)
        check_for_longer_statuses(options.which.error->text, options);
    check(options.shared);
    if (options.failed_queue.empty())
        options.failed_queue = failed_queue_of(options.queue);
    out = std::move(options);
    return std::nullopt;
}

command_table manual_table() {
    static failed_options options;
    static selection_options selected;
    return table_of(options, selected);
}

} // namespace taskwire::tools::failed

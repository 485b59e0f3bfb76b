#include <failed/options.hpp>

#include <broker/queues.hpp>
#include <broker/retry_delays.hpp>
#include <cli/takes.hpp>
#include <units/duration.hpp>

#include <fmt/format.h>

#include <utility>

namespace taskwire::tools::failed {

namespace {

constexpr const char* purpose = "look at tasks that have failed, run them again, delete them";
constexpr const char* introduction =
    R"(
  taskwire-worker failed mails                       the failed tasks of 'mails'
  taskwire-worker failed mails ls --error 'timed? ?out' --older 24h
  taskwire-worker failed mails ls --json --limit 0 | jq -r .error | sort | uniq -c
  taskwire-worker failed mails show 0193d5c0         one of them, with the end of its stderr
  taskwire-worker failed mails show 0193d5c0 --body > task
  taskwire-worker failed mails retry 0193d5c0        back to 'mails', as if it were new
  taskwire-worker failed mails retry all --exit 69
  taskwire-worker failed mails rm all --older 720h

Usage: taskwire-worker failed QUEUE [ls] [OPTIONS]
       taskwire-worker failed QUEUE show ID [OPTIONS]
       taskwire-worker failed QUEUE retry|rm ID...|all [OPTIONS]

An ID is what ls shows, the tag in front of the task's output, or any unique beginning of an id of
at least four characters. ls and show keep all tasks and their order; to do so they read the whole
queue, even with --limit. Other readers do not see the tasks that a run holds.
A worker for a queue that is itself called 'failed': taskwire-worker -- failed COMMAND
)";

constexpr const char* ending_text = R"(
TIME is like 10s or 10, 5m, 1h, 2d.

A task that is tried again keeps its id and its history; its attempts are counted anew. It leaves
the failed queue when the broker has confirmed it in QUEUE. If this is killed in between, it is in
both, and may run twice.

Exit status: 0 done; 1 an ID fits no task, or several; 64 wrong usage; 69 no broker; 75 not all was
done, or another reader holds some tasks; 77 login or permission refused; 78 no such queue; 130
after INT.
)";

std::string parse_age(const std::string& text, std::chrono::seconds& out) {
    std::chrono::milliseconds time{0};
    std::string fault = parse_duration(text, time);
    out = std::chrono::duration_cast<std::chrono::seconds>(time);
    return fault;
}

option_group selection_options(failed_options& out) {
    return {
        "Which tasks",
        {{"--error", takes::parsed("REGEX", out.which.error, parse_pattern),
          "those whose error matches (as grep -E does)"},
         {"--exit", takes::number(out.which.exit_status, {0, 255}),
          "those whose command ended with this exit status"},
         {"--older", takes::parsed("TIME", out.which.older_than, parse_age),
          "those that failed longer ago"},
         {"--failed-queue", takes::text("NAME", out.failed_queue), "where they are (QUEUE.failed)"},
         {"--retry",
          takes::parsed("TIMES", out.retries, parse_retry_delays, spell_retry_delays(out.retries),
                        {"none"}),
          "the workers' --retry, to count the tasks that wait for a retry when none is found "
          "({default})"}}};
}

option_group action_options(failed_options& out) {
    return {
        "What to do",
        {{"--limit", takes::number(out.count_max, {0}),
          "ls: at most so many tasks ({default}; 0: all)"},
         {"--json", takes::nothing(out.json), "ls, show: JSON, one object a line"},
         {"--body", takes::nothing(out.body_only),
          "show: the body alone, as it is; ls --json: whole tasks, for taskwire-producer --jsonl"},
         {"-y,--yes", takes::nothing(out.is_confirmed), "rm all: do not ask"}}};
}

command_table table_of(failed_options& out) {
    command_table table{.name = "taskwire-worker failed",
                        .summary = purpose,
                        .introduction =
                            fmt::format("taskwire-worker failed: {}\n{}", purpose, introduction),
                        .groups = {selection_options(out), action_options(out)},
                        .ending = ending_text,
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
    throw usage_error(fmt::format("'{}' is none of ls, show, retry, rm", word));
}

/// QUEUE, what to do, and with which tasks.
void take_operands(std::vector<std::string> words, failed_options& out) {
    if (words.empty())
        throw usage_error("QUEUE is missing");
    check_queue(words.front());
    out.queue = words.front();
    if (words.size() > 1) {
        out.what = parse_action(words[1]);
        out.ids.assign(words.begin() + 2, words.end());
    }
    const bool means_all = out.ids == std::vector<std::string>{"all"};
    switch (out.what) {
    case action::list:
        if (!out.ids.empty())
            throw usage_error("ls takes no ID; show does");
        return;
    case action::show:
        if (out.ids.size() != 1)
            throw usage_error("show takes one ID");
        return;
    case action::retry:
    case action::remove:
        if (out.ids.empty())
            throw usage_error("which tasks? give their IDs, or: all");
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

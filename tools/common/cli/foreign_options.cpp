#include <common/cli/foreign_options.hpp>

#include <format>
#include <string>

namespace taskwire::tools {

namespace {

struct foreign_option {
    std::string_view subcommand; // "" for all subcommands
    std::string_view names;
    std::string_view advice;
};

constexpr foreign_option foreign_options[] = {
    {"", "--queue", "give the queue as an argument"},
    {"", "--server --host --port --vhost --user --username --password --ssl",
     "the address and the login are parts of --url"},
    {"producer", "-b --body", "give the body as an argument after QUEUE"},
    {"producer", "-p --persistent", "tasks are persistent unless you give --transient"},
    {"producer", "-C", "use --content-type"},
    {"producer", "--colsep", "use --csv --separator"},
    {"producer", "--line-buffered", "each line of stdin is a task by default"},
    {"producer", "-a --arg-file", "redirect the file to stdin with < FILE"},
    {"producer", "--json", "did you mean --records?"},
    {"producer", "--timeout", "did you mean --wait-timeout? The worker's --timeout limits a task"},
    {"producer", "--retries --retry -j --jobs -P", "the worker decides how tasks are run"},
    {"worker", "-P --max-procs", "--jobs N runs N commands at once"},
    {"worker", "-n -N -L -X --max-args --max-lines --pipe",
     "a command gets one task, or with --batch N several on stdin"},
    {"worker", "--retries --max-retries",
     "--max-attempts N limits the attempts, and --retry sets the delays between them"},
    {"worker", "-a --arg-file --delimiter --colsep", "taskwire producer reads the input"},
    {"worker", "-k --keep-order", "use --reply here, and --wait --keep-order in the producer"},
    {"worker", "--group --ungroup --tag --line-buffer", "use --output group, raw or tag"},
    {"worker", "--delay", "--rate 1/TIME keeps the starts of tasks apart"},
    {"worker", "--halt", "--retry none --failed-queue stop ends the worker at a failure"},
    {"worker", "-c --count", "--max-tasks N exits after N tasks"},
    {"worker", "--json --joblog", "--log-format json is for the log, and --jsonl for tasks"}};

} // namespace

std::string_view advise_on_foreign_option(std::string_view subcommand, std::string_view name) {
    for (const foreign_option& each : foreign_options)
        if ((each.subcommand.empty() || each.subcommand == subcommand) &&
            std::format(" {} ", each.names).contains(std::format(" {} ", name)))
            return each.advice;
    return {};
}

} // namespace taskwire::tools

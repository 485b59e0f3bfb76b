#include <commands/worker/options/child_options.hpp>

#include <common/cli/takes.hpp>
#include <common/units/size.hpp>

#include <expected>
#include <format>

namespace taskwire::tools::worker {

namespace {

std::expected<std::uint64_t, std::string> parse_child_size(const std::string& text) {
    constexpr std::uint64_t size_min = std::uint64_t{1} << 20U;
    auto size = parse_size(text);
    if (size && *size < size_min)
        return std::unexpected(
            std::format("'{}' is less than 1M; give a size with a unit, such as 500M", text));
    return size;
}

} // namespace

option_group child_options(worker_options& out) {
    return {"Long-lived commands",
            {{"--stay-open", takes::nothing(out.stays_open),
              "Keep COMMAND running, and send it tasks as lines",
              "The worker starts one child for each of --jobs. The child reads `TICKET BODY` from "
              "stdin, and answers with `task-done TICKET STATUS [MESSAGE]` on stdout. STATUS means "
              "the same as an exit status. USR2 replaces the children between tasks.",
              traits::distinctive},
             {"--start-timeout",
              takes::time(out.start_timeout),
              "How long a child may take to read a request",
              "--timeout starts only once the child has read it. 0 means no limit. "
              "Give this option behind ssh or docker, which read the request early.",
              {.if_given = "a new child also has that long before --timeout counts"}},
             {"--child-max-tasks", takes::number(out.child_task_count_max),
              "Replace a child after N tasks", "", traits::distinctive},
             {"--child-max-memory", takes::parsed("SIZE", out.child_size_max, parse_child_size),
              "Replace a child that uses more than SIZE after a task",
              "This is the resident memory of the child and its own child processes. Memory that "
              "they share counts once.",
              traits::distinctive}}};
}

void check_child_options(const command_line& line, const worker_options& options) {
    if (!options.stays_open) {
        for (const char* each : {"--start-timeout", "--child-max-tasks", "--child-max-memory"})
            if (line.typed.contains(each))
                throw usage_error(std::format("{} needs --stay-open", each));
        if (options.writes_json && options.runs_commands())
            throw usage_error("--jsonl needs --to-stdout or --stay-open; see also --log-format");
        return;
    }
    if (options.command.empty())
        throw usage_error("--stay-open needs a COMMAND or --shell");
    if (options.batch_size)
        throw usage_error("--batch cannot be combined with --stay-open, which sends one task at a "
                          "time; use --prefetch for more throughput");
    if (options.input == stdin_source::empty)
        throw usage_error("--no-stdin cannot be combined with --stay-open, whose child reads its "
                          "tasks from stdin");
    if (options.final_newline)
        throw usage_error("--final-newline cannot be combined with --stay-open, whose requests "
                          "already end in a newline");
    if (const placeholder* const found = options.parsed_command.find(
            [](const placeholder& each) { return each.kind != placeholder_kind::slot; }))
        throw usage_error(std::format("{0} cannot be used with --stay-open: the child reads its "
                                      "tasks from stdin. If {0} is meant for COMMAND, add -I ''",
                                      found->name));
    if (line.given.contains("--prefetch") && options.prefetch_count < options.jobs)
        throw usage_error(std::format("--prefetch includes the running tasks, so it must be at "
                                      "least --jobs ({})",
                                      options.jobs));
}

} // namespace taskwire::tools::worker

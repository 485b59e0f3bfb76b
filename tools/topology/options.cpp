#include <topology/options.hpp>

#include <cli/takes.hpp>
#include <task_format/queue_plan.hpp>
#include <units/duration.hpp>

#include <fmt/format.h>

#include <utility>

namespace taskwire::tools::topology {

namespace {

constexpr const char* purpose = "the queues that belong to a queue";
constexpr const char* introduction =
    R"(
  taskwire-worker topology mails                     what is there, what is missing, what differs
  taskwire-worker topology mails --print ctl | sh    an administrator creates them
  taskwire-worker topology mails --print json > definitions.json
  taskwire-worker topology mails --retry 5s,1m --prune    what another --retry has left behind

Usage: taskwire-worker topology QUEUE [OPTIONS]

These are QUEUE, QUEUE.failed for tasks that have failed, and the rungs, in which tasks wait: for
each time of --retry, and for each that --delay of taskwire-producer uses. Workers and producers
create them when they need them, if their user may. A worker for a queue that is itself called
'topology': taskwire-worker -- topology COMMAND
)";

constexpr const char* ending_text = R"(
TIME is like 250ms, 10s or 10, 5m, 1h, 2d.

Exit status: 0 nothing differs, or done; 1 a queue has other arguments, or an exchange of --bind is
missing; 64 wrong usage; 69 no broker; 75 not deleted, because tasks may be there; 77 login or
permission refused.
)";

std::string parse_former(const std::string& text, std::vector<std::chrono::milliseconds>& out) {
    retry_delays former;
    std::string fault = parse_retry_delays(text, former);
    out = std::move(former.times);
    return fault;
}

option_group queue_options(topology_options& out) {
    return {"As the workers have it",
            {{"--retry",
              takes::parsed("LIST", out.retries, parse_retry_delays,
                            spell_retry_delays(out.retries), {"none"}),
              "times after which a failed task is tried again ({default})"},
             {"--failed-queue", takes::text("NAME", out.failed_queue),
              "where failed tasks are kept (QUEUE.failed)"},
             {"--priorities", takes::nothing(out.has_priorities),
              "include the retry queues in which tasks with a priority above 4 wait on RabbitMQ "
              "4.0 to 4.2"}}};
}

option_group action_options(topology_options& out, bool& prunes) {
    return {"What to do",
            {{"--print",
              takes::either("HOW", out.what,
                            {{"ctl", action::print_commands}, {"json", action::print_definitions}}),
              "ctl: shell commands for an administrator, with permissions; json: definitions to "
              "import"},
             {"--prune", takes::nothing(prunes),
              "name the rungs that are not in use; with --yes, delete them"},
             {"--old", takes::parsed("LIST", out.former_delays, parse_former),
              "prune: an earlier --retry, if it had unusual times; the broker does not list its "
              "queues"},
             {"-y,--yes", takes::nothing(out.is_confirmed),
              "prune: all producers and workers of QUEUE are stopped"},
             {"--settle", takes::time(out.settle_time),
              "prune: between two looks ({default}). The broker offers tasks that QUEUE did not "
              "take again after three minutes, and counts them nowhere"}}};
}

command_table table_of(topology_options& out, bool& prunes) {
    command_table table{.name = "taskwire-worker topology",
                        .summary = purpose,
                        .introduction =
                            fmt::format("taskwire-worker topology: {}\n{}", purpose, introduction),
                        .groups = {queue_options(out), action_options(out, prunes)},
                        .ending = ending_text,
                        .section = "worker",
                        .operands = "a QUEUE"};
    add_shared_options(table, out.shared, {.has_bind = true});
    return table;
}

} // namespace

std::optional<std::string> parse_topology_options(const std::vector<std::string>& arguments,
                                                  topology_options& out) {
    topology_options options;
    bool prunes = false;
    const command_line line =
        parse_command_line(table_of(options, prunes), arguments, options.shared.warnings);
    if (line.answer)
        return line.answer;
    const std::vector<std::string>& words = line.operands;
    if (words.empty())
        throw usage_error("QUEUE is missing");
    check_queue(words.front());
    if (words.size() > 1)
        throw usage_error(fmt::format("'{}' is one too many; topology takes one QUEUE", words[1]));
    if (prunes && options.what != action::compare)
        throw usage_error("give either --print or --prune");
    check(options.shared);
    options.queue = words.front();
    options.what = prunes ? action::prune : options.what;
    if (options.failed_queue.empty())
        options.failed_queue = failed_queue_of(options.queue);
    out = std::move(options);
    return std::nullopt;
}

command_table manual_table() {
    static topology_options options;
    static bool prunes = false;
    return table_of(options, prunes);
}

} // namespace taskwire::tools::topology

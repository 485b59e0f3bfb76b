#include <commands/topology/options.hpp>

#include <commands/topology/help_text.hpp>
#include <common/cli/takes.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/limit_queues.hpp>
#include <common/units/duration.hpp>
#include <queues/management/api_url.hpp>

#include <expected>
#include <utility>

namespace taskwire::tools::topology {

namespace {

std::expected<std::vector<std::chrono::milliseconds>, std::string>
parse_former(const std::string& text) {
    return parse_retry_delays(text).transform(
        [](retry_delays former) { return std::move(former.times); });
}

option_group queue_options(topology_options& out, std::string& failed_queue) {
    return {"Settings of the workers",
            {{"--retry",
              takes::parsed("TIMES", out.retries, parse_retry_delays,
                            spell_retry_delays(out.retries), {"none"}),
              "Retry delays that your workers use"},
             {"--failed-queue", takes::text("NAME", failed_queue),
              "Name of the failed queue (default: QUEUE.failed)"},
             {"--priorities", takes::nothing(out.has_priorities),
              "Include the retry queues for priorities above 4",
              "Only RabbitMQ 4.0 to 4.2 needs them."},
             {"--schedule", takes::nothing(out.has_schedule),
              "Include QUEUE.schedule, the state of taskwire schedule",
              "Without this option, that queue is only listed, and only if it exists."},
             {"--shared-jobs", takes::number(out.shared_jobs, {1, 1'000}),
              "Include the queues of this shared limit"},
             {"--shared-rate", takes::parsed("N/TIME", out.shared_rate, read_rate),
              "Include the queues of this shared limit"},
             {"--shared-burst", takes::number(out.shared_burst, {1, shared_burst_max}),
              "Accepted as in the worker; it needs no further queue"},
             {"--shared-limit", takes::text("NAME", out.limit_name),
              "Name of the shared limits (default: QUEUE)"}}};
}

option_group action_options(topology_options& out, bool& prunes) {
    return {
        "Actions",
        {{"--print",
          takes::either("ctl|json", out.what,
                        {{"ctl", action::print_commands}, {"json", action::print_definitions}}),
          "Print rabbitmqctl commands or a definitions file",
          "Both create the queues. The shell commands are for an administrator, and end with a "
          "comment that shows how to set the permissions."},
         {"--prune", takes::nothing(prunes), "List unused retry queues; with --yes, delete them"},
         {"--old", takes::parsed("TIMES", out.former_delays, parse_former),
          "With --prune, also check the queues of an earlier --retry",
          "Up to version 0.8.0, workers also created queues for delays that are not round. Without "
          "--api-url, --prune does not find those by itself."},
         {"-y,--yes", takes::nothing(out.is_confirmed), "Let --prune delete queues",
          "Stop all producers and workers first."},
         {"--settle", takes::time(out.settle_time), "Time between the two checks of --prune",
          "If QUEUE did not accept a task that was due, the broker tries again after three "
          "minutes. Until then the task is not counted in any queue."}}};
}

command_table table_of(topology_options& out, bool& prunes, std::string& failed_queue) {
    command_table table{.name = "topology",
                        .help = help_text(),
                        .groups = {queue_options(out, failed_queue), action_options(out, prunes)},
                        .section = "worker",
                        .operands = "a QUEUE"};
    add_shared_options(table, out.shared, {.has_bind = true});
    management::add_api_option(table, out.api_url);
    return table;
}

} // namespace

std::optional<std::string> parse_topology_options(const std::vector<std::string>& arguments,
                                                  topology_options& out) {
    topology_options options;
    bool prunes = false;
    std::string failed_queue;
    const command_line line = parse_command_line(table_of(options, prunes, failed_queue), arguments,
                                                 options.shared.warnings);
    if (line.answer)
        return line.answer;
    const std::vector<std::string>& words = line.operands;
    if (words.empty())
        throw usage_error("QUEUE is missing");
    for (const std::string& each : words) {
        check_queue(each);
        options.queues.push_back(
            {each, failed_queue.empty() ? failed_queue_of(each) : failed_queue});
    }
    if (words.size() > 1 && !options.shared.bind.empty())
        throw usage_error("--bind needs a single QUEUE");
    if (!options.limit_name.empty() && !options.shared_jobs && !options.shared_rate)
        throw usage_error("--shared-limit needs --shared-jobs or --shared-rate");
    if (prunes && options.what != action::compare)
        throw usage_error("give either --print or --prune");
    if (!prunes)
        warn_if_typed(line, {"--old", "--yes", "--settle"}, "without --prune",
                      options.shared.warnings);
    check(options.shared);
    options.what = prunes ? action::prune : options.what;
    out = std::move(options);
    return std::nullopt;
}

command_table manual_table() {
    static topology_options options;
    static bool prunes = false;
    static std::string failed_queue;
    return table_of(options, prunes, failed_queue);
}

} // namespace taskwire::tools::topology

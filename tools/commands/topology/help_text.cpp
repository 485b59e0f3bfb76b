#include <commands/topology/help_text.hpp>

namespace taskwire::tools::topology {

command_help help_text() {
    return {
        .summary = "check or print the setup of work, retry and failed queues",
        .usage = {"QUEUE... [OPTIONS]"},
        .examples = {{"taskwire topology mails", "list and check the queues"},
                     {"taskwire topology mails --print ctl | sh", "create them with rabbitmqctl"},
                     {"taskwire topology mails --prune", "find unused retry queues"},
                     {"taskwire topology mails --api-url http://localhost:15672",
                      "also check the policies"},
                     {"taskwire topology mails --print json > definitions.json",
                      "export definitions for RabbitMQ to import"},
                     {"taskwire topology mails --retry 5s,1m --prune --yes",
                      "delete the retry queues that this --retry does not use"}},
        .description =
            {"A work queue consists of QUEUE, QUEUE.failed for tasks that have failed permanently, "
             "and retry queues in which tasks wait. There is a retry queue for each delay in "
             "--retry, and for each step that the --delay of taskwire producer uses. Workers and "
             "producers create these queues on demand, if their RabbitMQ user is allowed to.",
             "With --api-url, this command also checks whether the broker's policies and limits "
             "can "
             "lose or hide tasks in these queues. Each finding comes with a command that corrects "
             "it."},
        .common_options = {"--retry", "--failed-queue", "--queue-type", "--bind", "--print",
                           "--prune", "--yes", "--url", "--api-url"},
        .statuses = {{"0", "Success, and nothing differs."},
                     {"1", "A queue has different arguments, an exchange of --bind is missing, or "
                           "there is a finding."},
                     {"64", "The command line or the configuration is invalid."},
                     {"69", "The broker or its management API is unreachable."},
                     {"75", "Nothing was deleted, because the queues may hold tasks."},
                     {"77", "The broker refused the login or a permission."},
                     {"78", "--api-url is not the management API of this broker."}}};
}

} // namespace taskwire::tools::topology

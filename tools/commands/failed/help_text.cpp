#include <commands/failed/help_text.hpp>

namespace taskwire::tools::failed {

command_help help_text() {
    return {
        .summary = "list, show, retry or delete failed tasks",
        .usage = {"QUEUE [ls] [OPTIONS]", "QUEUE show|retry|rm ID... [OPTIONS]",
                  "QUEUE retry|rm all [OPTIONS]"},
        .examples = {{"taskwire failed mails", "count by error, then list the tasks"},
                     {"taskwire failed mails show 0193d5c0", "show one task and its stderr"},
                     {"taskwire failed mails retry all", "move them back to mails"},
                     {"taskwire failed mails ls --error 'timed? ?out' --older 24h",
                      "filter by error and age"},
                     {"taskwire failed mails ls --json --limit 0 | jq -r .error | sort | uniq -c",
                      "count the errors"},
                     {"taskwire failed mails show 0193d5c0 --body > task", "save a task's body"},
                     {"taskwire failed mails retry all --exit 69",
                      "retry the tasks whose command exited with status 69"},
                     {"taskwire failed mails rm all --older 30d", "delete old tasks"}},
        .description =
            {"Without an action, the list comes after a summary by error. ls prints only the list.",
             "An ID is a message id as ls prints it, the tag that prefixes the output of the task, "
             "or a unique prefix of at least four characters. show takes one ID.",
             "ls and show keep all tasks and their order, unless a length limit drops tasks. Only "
             "in a classic queue does ls --limit avoid reading all tasks. Other readers cannot see "
             "the tasks that this command is holding.",
             "A retried task keeps its id and history, and starts again at attempt 1. It is "
             "removed from the failed queue only after the broker has confirmed it in QUEUE. If "
             "this command is killed in between, the task is in both queues and can run twice. "
             "It stops if QUEUE is full or may drop tasks, as taskwire move does. A task whose "
             "failure was replied to loses its reply_to.",
             "retry all skips cancelled tasks, unless --error selects them. In a shared "
             "dead-letter queue, retry all and rm all skip the messages of other queues."},
        .common_options = {"--error", "--exit", "--older", "--limit", "--json", "--body", "--yes",
                           "--failed-queue", "--url"},
        .statuses = {{"0", "Success."},
                     {"1", "An ID matches no task, or more than one."},
                     {"64", "The command line or the configuration is invalid."},
                     {"69", "The broker is unreachable."},
                     {"75", "Some tasks were not processed, or another reader is holding some."},
                     {"77", "The broker refused the login or a permission."},
                     {"78", "A queue is missing or unusable."},
                     {"130", "The command was stopped by INT."}}};
}

} // namespace taskwire::tools::failed

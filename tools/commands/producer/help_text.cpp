#include <commands/producer/help_text.hpp>

namespace taskwire::tools::producer {

command_help help_text() {
    return {
        .summary = "publish tasks and wait until the broker confirms them",
        .usage = {"[OPTIONS] QUEUE BODY...", "[OPTIONS] QUEUE [-] < FILE",
                  "[OPTIONS] QUEUE -f FILE...", "[OPTIONS] -e EXCHANGE -r KEY [BODY...]"},
        .examples = {{"taskwire producer mails hello", "one task"},
                     {"seq 100 | taskwire producer --create numbers", "one task per line"},
                     {"taskwire producer images -f *.jpg", "one task per file"},
                     {"find . -name '*.jpg' -print0 | taskwire producer -0 images",
                      "one task per file name"},
                     {"taskwire producer --create mails", "on a terminal: only create the queue"},
                     {"taskwire producer --delay 10m mails \"$reminder\"",
                      "start the task in ten minutes"},
                     {"taskwire producer -e events -r user.created '{\"id\":7}'",
                      "publish to an exchange"},
                     {"taskwire producer --jsonl mails < tasks.jsonl",
                      "read lines such as {\"body\":\"hi\",\"delay\":\"5m\"}"},
                     {"taskwire producer --csv --wait thumbs < images.csv",
                      "one task per row; wait, and print the output of each"},
                     {"taskwire producer --records --dry-run < users.json",
                      "show the tasks for the elements of a JSON array"},
                     {"taskwire producer --rejects left.txt mails < all.txt",
                      "save the tasks that were not confirmed"}},
        .description = {"Each BODY is one task. Without a BODY, each line of stdin is one task. "
                        "Tasks are persistent, and a task counts as confirmed only if the broker "
                        "has routed it to a queue. Put -- before a BODY that starts with a dash."},
        .common_options = {"--create", "--file", "--null", "--csv", "--records", "--wait",
                           "--header", "--delay", "--exchange", "--url"},
        .statuses = {
            {"0", "All tasks were confirmed. With --wait, all succeeded."},
            {"1",
             "Some tasks were returned, nacked or refused, or failed permanently under --wait."},
            {"64", "The command line or the configuration is invalid."},
            {"65", "A line, row or record of the input is invalid."},
            {"66", "An input file cannot be read."},
            {"69", "The broker is unreachable."},
            {"75", "The outcome of some tasks is unknown, results of --wait are missing, or some "
                   "input was not read."},
            {"77", "The broker refused the login or a permission."},
            {"78", "The queue or exchange is missing or unusable."}}};
}

} // namespace taskwire::tools::producer

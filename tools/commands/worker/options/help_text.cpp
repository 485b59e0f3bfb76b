#include <commands/worker/options/help_text.hpp>

namespace taskwire::tools::worker {

command_help help_text() {
    return {
        .summary = "run a command for each task in a queue",
        .usage = {"[OPTIONS] QUEUE [--] COMMAND [ARG...]", "[OPTIONS] QUEUE --shell LINE",
                  "[OPTIONS] --to-stdout QUEUE",
                  "[OPTIONS] --queue NAME[:N]... [-- COMMAND [ARG...]]"},
        .examples = {{"taskwire worker mails ./send-mail", "the body is on stdin"},
                     {"taskwire worker -j 4 urls wget {}", "{} is the body; 4 at once"},
                     {"taskwire worker logs --shell 'zcat {} >{.}'", "use a shell line"},
                     {"taskwire worker resize convert {file} -resize 50% /srv/small/{id}.png",
                      "pass the body as a file"},
                     {"taskwire worker urls --shell 'read -r url && wget \"$url\"'",
                      "read the body as a line"},
                     {"taskwire worker --reply --fields thumbs convert {.path} small/{id}.png",
                      "use a field of a JSON body, and reply to producer --wait"},
                     {"taskwire worker --then files folders find {} -type f",
                      "each line of output is a task in the queue files"},
                     {"taskwire worker --stay-open -j 2 --prefetch 64 mails python3 handler.py",
                      "keep two Python processes running, for many short tasks"},
                     {"taskwire worker --queue mails:4 --queue thumbs:2 -- ./work",
                      "serve two queues, with weights"},
                     {"taskwire worker --to-stdout --exit-when-empty mails > all",
                      "print each body as a line"}},
        .description =
            {"The worker starts COMMAND once for each task, with the body on stdin. Options of the "
             "worker must come before COMMAND. If COMMAND exits with status 0, the task is "
             "acknowledged. Otherwise the task is retried with backoff, and moved to QUEUE.failed "
             "after the last attempt. If a worker dies, the broker redelivers its tasks. A task "
             "can therefore run more than once, so make commands idempotent.",
             "In the arguments of COMMAND and in --shell, {} is replaced with the body, {file} "
             "with "
             "the path of a file that contains the body, {id} with the message id, {attempt} with "
             "the attempt number, and {slot} with the slot number. As in GNU parallel, {.} is the "
             "body without its extension, {/} its file name, {//} its directory, and {/.} its file "
             "name without the extension. With the body or {file} among them, the body is not on "
             "stdin. The command also gets variables such as $TASK_ID and $TASK_ATTEMPT, and all "
             "metadata as JSON in $TASK_METADATA. See taskwire(7) for the full list.",
             "The stdout of COMMAND is printed, unless --reply sends it to the producer or --then "
             "turns it into further tasks.",
             "INT, TERM or HUP starts a graceful shutdown: the worker takes no more tasks and "
             "waits for those that are running. A second signal terminates them and returns them "
             "to the queue. A third exits immediately."},
        .common_options = {"--jobs", "--shell", "--dry-run", "--timeout", "--retry", "--reply",
                           "--stay-open", "--exit-when-empty", "--once", "--url"},
        .statuses = {
            {"0", "The worker stopped as requested."},
            {"1", "A task failed permanently under --exit-when-empty, --exit-when-idle, "
                  "--max-tasks or --once, the circuit breaker was open, or --dry-run found an "
                  "unfit task."},
            {"64", "The command line or the configuration is invalid."},
            {"69", "The broker or the queue was unavailable for longer than --reconnect, the "
                   "connection has reached channel_max, or --on-cancel stop has taken effect."},
            {"75", "Tasks were returned to the queue or may run again, the task of --once waits "
                   "for a retry, or the worker stopped before its exit condition was met."},
            {"77", "The broker refused the login or a permission."},
            {"78", "The queue is missing or is a stream, the command cannot be executed, or "
                   "--shell finds no suitable shell."},
            {"130", "The worker was stopped by INT."},
            {"141", "The reader of stdout has gone away."},
            {"128+N", "The worker was stopped by a second signal with the number N."}}};
}

} // namespace taskwire::tools::worker

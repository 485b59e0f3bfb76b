#include <commands/cancel/options.hpp>

#include <commands/cancel/cancel.hpp>
#include <common/cli/failed_queue_option.hpp>
#include <common/cli/takes.hpp>
#include <queues/admin/work_queue_pass.hpp>
#include <queues/broker/related_queues.hpp>

#include <format>

#include <unistd.h>

namespace taskwire::tools::admin {

namespace {

command_help cancel_help() {
    return {
        .summary = "stop single tasks, whether they are waiting or running",
        .usage = {"[OPTIONS] QUEUE ID...", "[OPTIONS] SELECTION QUEUE"},
        .examples = {{"taskwire cancel mails invoice-17", "one task"},
                     {"taskwire cancel --id-file ids mails", "from producer --print id"},
                     {"taskwire cancel -H customer=7 mails", "by header; asks first"},
                     {"taskwire cancel --dry-run --match ann mails", "where are they?"}},
        .description =
            {"A cancelled task moves to the failed queue with the error 'cancelled', so taskwire "
             "failed QUEUE retry undoes a mistake. A running command is terminated as at a "
             "timeout.",
             "The other ready, delayed and retrying tasks are replaced with copies, even with "
             "--dry-run. They keep their start times, and their order unless workers take tasks "
             "meanwhile. If this command is killed, tasks can be duplicated, but none is lost."},
        .common_options = {"--id-file", "--header", "--match", "--dry-run", "--yes", "--url"},
        .statuses = with_usual_statuses(
            {{"0", "The tasks that were found are cancelled."},
             {"1", "An id was not found in the queues or in the workers that took part, or you did "
                   "not confirm."},
             {"75", "The search is incomplete, or a task could not be cancelled yet."}}),
    };
}

command_table table_of(cancel_options& out) {
    command_table table = make_table(
        "cancel", cancel_help(),
        with_reader_options(
            {{"--dry-run", takes::nothing(out.is_dry_run),
              "Only print the id, state and place of each task"},
             {"-y,--yes", takes::nothing(out.is_confirmed), "Do not ask for confirmation"},
             {"--copy", takes::nothing(out.copies),
              "Put back copies, even if that alters the messages",
              "For a queue that may belong to another application; see taskwire peek."},
             unchecked_option(out.is_unchecked)},
            out.reader),
        out.shared);
    management::add_api_option(table, out.reader.api_url);
    add_selection_options(table, out.selected);
    table.typed_only.insert({"--dry-run", "--unchecked", "--yes"});
    return table;
}

} // namespace

std::optional<cancel_options> parse_cancel_options(const invocation& call) {
    cancel_options options;
    const command_line line =
        parse_command_line(table_of(options), call.arguments, options.shared.warnings);
    if (line.answer) {
        print(*line.answer);
        return std::nullopt;
    }
    check(options.shared);
    if (line.operands.empty())
        throw usage_error("QUEUE is missing");
    const std::string& queue = line.operands.front();
    check_queue(queue);
    if (is_timer_queue(queue))
        throw usage_error(std::format(
            "give the work queue, '{}'; its retry queues are searched too", owner_of(queue)));
    if (queue.ends_with(failed_queue_of("")))
        throw usage_error(std::format(
            "'{}' is a failed queue; taskwire failed QUEUE rm deletes its tasks", queue));
    std::vector<std::string>& ids = options.selected.ids;
    ids.insert(ids.end(), line.operands.begin() + 1, line.operands.end());
    if (line.operands.size() == 2 && (ids.back() == "all" || ids.back() == "-"))
        throw usage_error(std::format(
            "use --match '*' for all tasks, --id-file - for ids on stdin, or --id={} for that id",
            ids.back()));
    options.queue = queue;
    options.selection = make_selection(options.selected);
    if (options.selection.is_everything())
        throw usage_error("give the ids of the tasks, or a selection; --match '*' selects all");
    options.must_ask = !options.selection.ids && !options.is_confirmed && !options.is_dry_run;
    if (options.must_ask && ::isatty(STDIN_FILENO) == 0)
        throw usage_error("a selection without ids needs --yes when stdin is not a terminal");
    std::string& failed_queue = options.reader.failed_queue;
    if (failed_queue == queue)
        throw usage_error("--failed-queue must not be QUEUE itself");
    if (is_failure_action(failed_queue))
        failed_queue.clear();
    return options;
}

command_table cancel_table() {
    static cancel_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

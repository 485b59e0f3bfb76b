#include <commands/peek/peek.hpp>

#include <common/cli/selection_options.hpp>
#include <common/cli/takes.hpp>
#include <common/console/text_table.hpp>
#include <common/task_format/task_line.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/size.hpp>
#include <queues/admin/peeker.hpp>

#include <taskwire/printable.hpp>

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <format>

namespace taskwire::tools::admin {

namespace {

constexpr std::size_t shown_body_size_max = 200;

struct peek_options {
    shared_options shared;
    selection_options selected;
    peeker_options reading;
    bool is_json = false;
};

command_table table_of(peek_options& out) {
    command_help help{
        .summary = "show the first tasks of a queue without consuming them",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire peek mails", "the first ten tasks"},
                     {"taskwire peek --match bob@ mails", "those with this text in the body"},
                     {"taskwire peek --json mails | jq -r .body", "their whole bodies"}},
        .description =
            {"AMQP cannot browse a queue, so this command takes the tasks that it shows, and puts "
             "them back. Where that is harmless, it requeues them: they keep their place, and are "
             "marked as redelivered.",
             "Where a requeue would count towards a delivery limit, or workers would count it as a "
             "crash, a task "
             "is replaced with a confirmed copy at the end of the queue. A copy loses its "
             "exchange and routing key, and its TTL starts again. Workers restore "
             "what they need, but other applications do not, so their queues are copied only with "
             "--copy, apart from the dead letters that a requeue could drop.",
             "To keep the order of an idle or paused queue of up to 10,000 tasks, all its tasks "
             "are then usually copied. "
             "With a selection, the whole queue is read."},
        .common_options = {"--limit", "--match", "--json", "--copy", "--url"},
        .statuses = with_usual_statuses(
            {{"0", "Success."},
             {"1", "An id was not found."},
             {"75", "The queue cannot be read now, a search is incomplete, or a signal came."}}),
        .caution =
            "The tasks shown are hidden from workers for a moment, and are then marked as\n"
            "redelivered. If a requeue could use up a limit or count as a crash, they are\n"
            "copied instead, and their TTL restarts. Only an idle queue then keeps its order.\n"};
    command_table table = make_table(
        "peek", std::move(help),
        {{"-n,--limit", takes::number(out.reading.count, {1, peeked_count_max}),
          "Show up to N tasks"},
         {"--json", takes::nothing(out.is_json), "Print whole tasks as JSON lines",
          "taskwire producer --jsonl reads this format."},
         {"--copy", takes::nothing(out.reading.copies),
          "Put back copies, even if that alters the messages"},
         {"--quick", takes::nothing(out.reading.is_quick),
          "Touch only the tasks shown, even if that changes the order",
          "The other tasks then keep their TTL. Use this for a peek that runs regularly."},
         unchecked_option(out.reading.is_unchecked)},
        out.shared);
    add_selection_options(table, out.selected);
    table.typed_only.insert("--unchecked");
    return table;
}

/// The tasks to show. They are printed only after all of them are back in the queue.
struct peek_result {
    std::vector<text_row> rows = {{"ID", "ATTEMPT", "SIZE", "BODY"}};
    std::string json_lines;

    std::uint64_t count() const { return rows.size() - 1; }
    void add(const delivery& task, bool is_json) {
        std::string body(task.body().substr(0, shown_body_size_max));
        std::ranges::replace_if(
            body, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
        rows.push_back({printable(message_id_of(task.properties()).value_or("-")),
                        std::to_string(attempt_of(task.properties())),
                        format_size(task.body().size()), printable(body)});
        if (is_json) {
            append_task_line(json_lines, task);
            json_lines += '\n';
        }
    }
};

} // namespace

int run_peek(const invocation& call) {
    peek_options options;
    command_line line;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false, &line);
    if (!queues)
        return to_int(exit_code::ok);
    const task_selection selection = make_selection(options.selected);
    if (!selection.is_everything())
        warn_if_typed(line, {"--quick"}, "with a selection", options.shared.warnings);
    session session(call, options.shared);
    peek_result result;
    peeker tasks(session, options.reading, selection, queues->front(),
                 [&](const delivery& task) { result.add(task, options.is_json); });
    const int exit_status = session.run(tasks.read());
    if (tasks.was_interrupted())
        session.log().warning("interrupted" + tasks.describe_changes());
    else if (exit_status != 0)
        return exit_status;
    const terminal out = examine_terminal(STDOUT_FILENO, options.shared.color);
    const std::string text =
        options.is_json || result.count() == 0
            ? result.json_lines
            : join_lines(align_rows(result.rows, "<>><"), out.is_tty ? out.width : 0);
    if (!print(text))
        return exit_by_signal(SIGPIPE);
    return exit_status != 0 ? exit_status : to_int(tasks.summarize());
}

command_table peek_table() {
    static peek_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

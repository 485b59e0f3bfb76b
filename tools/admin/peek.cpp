#include <admin/commands.hpp>

#include <admin/work_queue_pass.hpp>
#include <cli/takes.hpp>
#include <console/text_table.hpp>
#include <task_format/task_line.hpp>
#include <task_format/task_parser.hpp>
#include <units/number.hpp>
#include <units/size.hpp>

#include <taskwire/printable.hpp>

#include <fmt/format.h>

#include <unistd.h>

#include <algorithm>
#include <csignal>

namespace taskwire::tools::admin {

namespace {

/// To keep its order, a queue has to be read to its end, which takes seconds for this many tasks.
constexpr std::uint64_t ordered_count_max = 10'000;
constexpr std::size_t shown_body_size_max = 200;

struct peek_options {
    shared_options shared;
    std::uint64_t count = 10;
    bool is_json = false;
};

command_table table_of(peek_options& out) {
    command_help help{
        .summary = "show the first tasks of a queue without consuming them",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire peek mails", "the first ten tasks"},
                     {"taskwire peek -n 50 mails", "the first fifty"},
                     {"taskwire peek --json mails | jq -r .body", "their whole bodies"}},
        .description = {"AMQP cannot browse a queue, and a requeue can count towards a delivery "
                        "limit. So each task that is read is replaced with a confirmed copy at the "
                        "end of the queue. A queue of up to 10000 tasks that has no consumers is "
                        "read to its end, which keeps its order. In any other queue, the tasks "
                        "that are shown move to the end."},
        .common_options = {"--limit", "--json", "--url"},
        .statuses = with_usual_statuses(
            {{"0", "Success."}, {"75", "The queue cannot be read now, or a signal came."}})};
    return make_table(
        "peek", std::move(help),
        {{"-n,--limit", takes::number(out.count, {1, ordered_count_max}), "Show up to N tasks"},
         {"--json", takes::nothing(out.is_json), "Print whole tasks as JSON lines",
          "taskwire producer --jsonl reads this format."}},
        out.shared);
}

/// The tasks that are shown. They are printed once all are back in the queue.
struct peek_result {
    std::vector<text_row> rows = {{"ID", "ATTEMPT", "SIZE", "BODY"}};
    std::string json_lines;
    std::uint64_t present = 0;
    bool keeps_order = true;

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

asio::awaitable<int> read_first(session& run, browse::queue_pass& pass, const peek_options& options,
                                peek_result& out) {
    const std::optional<advice> alarm = co_await check_for_alarm(pass);
    if (alarm)
        co_return run.fail(*alarm);
    out.present = pass.reader().expected_count();
    out.keeps_order =
        out.present <= options.count || (out.present <= ordered_count_max && !pass.has_company());
    if (!out.keeps_order)
        pass.reader().limit(options.count);
    pass.start();
    for (;;) {
        auto task = co_await pass.next();
        if (!task)
            break;
        if (!pass.skips_rest())
            out.add(task->message, options.is_json);
        if (out.count() == options.count)
            pass.skip_rest();
        pass.keep(std::move(*task));
    }
    co_await pass.end_reading();
    co_await pass.finish();
    co_return to_int(exit_code::ok);
}

} // namespace

int run_peek(const invocation& call) {
    peek_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false);
    if (!queues)
        return to_int(exit_code::ok);
    session run(call, options.shared);
    browse::queue_pass pass(run.executor(), run.broker(), run.log());
    peek_result result;
    const int exit_status = run.run(pass_over(
        run, pass, queues->front(), [&] { return read_first(run, pass, options, result); }));
    if (pass.signal() != 0 && result.count() > 0)
        run.log().warning("interrupted; the tasks that were read are now at the end of the queue");
    if (exit_status != 0)
        return exit_status;
    const terminal out = examine_terminal(STDOUT_FILENO, options.shared.color);
    const std::string text =
        options.is_json || result.count() == 0
            ? result.json_lines
            : join_lines(align_rows(result.rows, "<>><"), out.is_tty ? out.width : 0);
    if (!print(text))
        return exit_by_signal(SIGPIPE);
    run.log().plain(fmt::format("{} of {} ready tasks in {}{}", grouped(result.count()),
                                grouped(std::max(result.present, result.count())), queues->front(),
                                result.keeps_order ? "" : "; they are now at its end"));
    return exit_status;
}

command_table peek_table() {
    static peek_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

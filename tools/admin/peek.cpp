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

constexpr std::uint64_t shown_count_max = 10'000;
constexpr std::size_t shown_body_size_max = 200;

struct peek_options {
    shared_options shared;
    std::uint64_t count = 10;
    bool is_json = false;
    bool copies = false;
};

command_table table_of(peek_options& out) {
    command_help help{
        .summary = "show the first tasks of a queue without consuming them",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire peek mails", "the first ten tasks"},
                     {"taskwire peek -n 50 mails", "the first fifty"},
                     {"taskwire peek --json mails | jq -r .body", "their whole bodies"}},
        .description =
            {"AMQP cannot browse a queue, so this command takes the tasks that it shows, and puts "
             "them back. Where that is harmless, it requeues them: they keep their place, and are "
             "marked as redelivered.",
             "Where a requeue would count towards a delivery limit, or workers would count it as a "
             "crash, a task "
             "is replaced with a confirmed copy at the end of the queue. A copy loses its "
             "exchange, routing key and x-death header, and its TTL starts again. Workers restore "
             "what they need, but other applications do not, so their queues are copied only with "
             "--copy."},
        .common_options = {"--limit", "--json", "--copy", "--url"},
        .statuses = with_usual_statuses(
            {{"0", "Success."}, {"75", "The queue cannot be read now, or a signal came."}}),
        .caution = "The tasks shown are hidden from workers for a moment, and are then marked as\n"
                   "redelivered. If a requeue could use up a limit or count as a crash, they are\n"
                   "copied to the end of the queue instead, and their TTL restarts.\n"};
    return make_table(
        "peek", std::move(help),
        {{"-n,--limit", takes::number(out.count, {1, shown_count_max}), "Show up to N tasks"},
         {"--json", takes::nothing(out.is_json), "Print whole tasks as JSON lines",
          "taskwire producer --jsonl reads this format."},
         {"--copy", takes::nothing(out.copies),
          "Put back copies, even if that alters the messages"}},
        out.shared);
}

/// The tasks that are shown. They are printed once all are back in the queue.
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

/// On a quorum queue, workers count all requeues but the first as crashes.
bool would_gain_crashes(const delivery& task) {
    const crash_marks marks = crash_marks_of(task);
    return marks.noted > 0 || (marks.is_redelivered && marks.counted);
}

std::optional<advice> choose_way_back(reporter& log, bool copies, const source_queue& source,
                                      browse::pass_plan& plan) {
    if (source.is_requeue_free && !copies) {
        if (!source.is_classic) // there, even the first requeue looks like a crash
            plan.keeping.needs_copy = would_gain_crashes;
        else if (!source.is_ours)
            log.info(
                fmt::format("'{}' may belong to another application, so its messages are requeued; "
                            "a taskwire worker would count that as one crash, which --copy avoids",
                            source.name));
        if (!source.is_ours || plan.keeping.copy == browse::copy_to_keep) { // no worker reads it
            plan.keeping.copy = nullptr;
            plan.on_alarm = browse::alarm_rule::ignore;
        }
        return std::nullopt;
    }
    if (is_timer_queue(source.name))
        return advice{
            fmt::format(
                "'{}' was not read, because copies of its tasks would start their wait again",
                source.name),
            "taskwire status counts these tasks; from RabbitMQ 4.3 on, peek needs no copies",
            exit_code::configuration};
    if (source.is_ours || copies)
        return std::nullopt;
    return advice{fmt::format("'{}' was not read: it may belong to another application, and on "
                              "this broker a requeue counts towards its delivery limit",
                              source.name),
                  "--copy replaces the messages shown with copies at the end of the queue, which "
                  "lose their exchange, routing key, x-death and user_id",
                  exit_code::configuration};
}

asio::awaitable<void> show_task(browse::queue_pass& pass, peek_result& out, bool is_json,
                                browse::read_task task) {
    out.add(task.message, is_json);
    pass.keep(std::move(task));
    co_return;
}

} // namespace

int run_peek(const invocation& call) {
    peek_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false);
    if (!queues)
        return to_int(exit_code::ok);
    session run(call, options.shared);
    browse::queue_pass pass(run.pool(), run.log());
    peek_result result;
    const browse::pass_plan plan{
        .queue = queues->front(),
        .limit = options.count,
        .visit = std::bind_front(show_task, std::ref(pass), std::ref(result), options.is_json)};
    const int exit_status =
        run.run(pass_over(run, {}, pass, plan,
                          std::bind_front(choose_way_back, std::ref(run.log()), options.copies)));
    const std::string copied =
        pass.replaced_count() == 0
            ? ""
            : fmt::format("; {} moved to the end of the queue", grouped(pass.replaced_count()));
    if (pass.signal() != 0)
        run.log().warning("interrupted" + copied);
    if (exit_status != 0)
        return exit_status;
    const terminal out = examine_terminal(STDOUT_FILENO, options.shared.color);
    const std::string text =
        options.is_json || result.count() == 0
            ? result.json_lines
            : join_lines(align_rows(result.rows, "<>><"), out.is_tty ? out.width : 0);
    if (!print(text))
        return exit_by_signal(SIGPIPE);
    const std::uint64_t present = pass.reader().count().value_or(0);
    run.log().plain(fmt::format("{} of {} ready tasks in {}{}", grouped(result.count()),
                                grouped(std::max(present, result.count())), queues->front(),
                                copied));
    return exit_status;
}

command_table peek_table() {
    static peek_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

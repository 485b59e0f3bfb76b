#include <commands/peek/peek.hpp>

#include <commands/peek/retry_peeker.hpp>
#include <common/cli/selection_options.hpp>
#include <common/cli/takes.hpp>
#include <common/console/text_table.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/task_line.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/duration.hpp>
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
constexpr std::size_t body_width_before_error = 30;

struct peek_options {
    shared_options shared;
    selection_options selected;
    peeker_options reading;
    stats::reader_options reader = {.retries = {}, .tries_round_delays = true};
    bool shows_retries = false;
    bool is_json = false;
};

command_help peek_help() {
    return {
        .summary = "show the first tasks of a queue without consuming them",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire peek mails", "the first ten tasks"},
                     {"taskwire peek --match bob@ mails", "those with this text in the body"},
                     {"taskwire peek --retries mails", "those that wait for a retry"},
                     {"taskwire peek --json mails | jq -r .body", "their whole bodies"}},
        .description =
            {"AMQP cannot browse a queue, so this command takes the tasks that it shows, and puts "
             "them back. Where that is harmless, it requeues them: they keep their place, and are "
             "marked as redelivered.",
             "Where a requeue would count towards a delivery limit, or workers would count it as a "
             "crash, a task "
             "is replaced with a confirmed copy at the end of the queue. A copy loses its "
             "exchange and routing key. It keeps the time that is left of the task's own TTL, but "
             "a TTL of the queue starts again. Workers restore "
             "what they need, but other applications do not, so their queues are copied only with "
             "--copy, apart from the dead letters that a requeue could drop.",
             "To keep the order of an idle or paused queue of up to 10,000 tasks, all its tasks "
             "are then usually copied. "
             "With a selection, the whole queue is read."},
        .common_options = {"--limit", "--match", "--retries", "--json", "--url"},
        .statuses = with_usual_statuses(
            {{"0", "Success."},
             {"1", "An id was not found."},
             {"75", "The queue cannot be read now, a search is incomplete, or a signal came."}}),
        .caution = "The tasks shown are hidden from workers for a moment, and are then marked as\n"
                   "redelivered. If a requeue could use up a limit or count as a crash, they are\n"
                   "copied instead. Only an idle queue then keeps its order.\n"};
}

command_table table_of(peek_options& out) {
    std::vector<option> options = with_reader_options(
        {{"-n,--limit", takes::number(out.reading.count, {1, peeked_count_max}),
          "Show up to N tasks"},
         {"--retries", takes::nothing(out.shows_retries),
          "Show the tasks that wait for a retry, with their errors",
          "All tasks in the retry queues that are read are replaced with copies, which keep their "
          "due times."},
         {"--json", takes::nothing(out.is_json), "Print whole tasks as JSON lines",
          "taskwire producer --jsonl reads this format."},
         {"--copy", takes::nothing(out.reading.copies),
          "Put back copies, even if that alters the messages"},
         {"--quick", takes::nothing(out.reading.is_quick),
          "Touch only the tasks shown, even if that changes the order",
          "A TTL of the queue then does not restart for the other tasks. Use this for a peek that "
          "runs regularly."},
         unchecked_option(out.reading.is_unchecked)},
        out.reader);
    std::erase_if(options, [](const option& each) { return each.names == "--failed-queue"; });
    command_table table = make_table("peek", peek_help(), std::move(options), out.shared);
    management::add_api_option(table, out.reader.api_url);
    add_selection_options(table, out.selected);
    table.typed_only.insert({"--retries", "--unchecked"});
    return table;
}

std::string start_of_body(const delivery& task) {
    std::string body(task.body().substr(0, shown_body_size_max));
    std::ranges::replace_if(body, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
    return printable(body);
}

/// A retry whose delay has no retry queue of its own leaves its retry queue before it is due, and
/// carries a start time. So the later of the two times counts.
std::string spell_time_until_due(const delivery& task) {
    const auto due = std::max(end_of_wait(task), time_in(task, not_before_header));
    if (!due)
        return "-";
    const auto left = *due - std::chrono::system_clock::now().time_since_epoch();
    return format_duration(std::max(std::chrono::floor<std::chrono::seconds>(left), {}));
}

/// The tasks to show. They are printed only after all of them are back in their queue.
class task_listing {
  public:
    explicit task_listing(const peek_options& options) : options_(options) {}

    void add(const delivery& task) {
        if (options_.is_json) {
            append_task_line(json_lines_, task);
            json_lines_ += '\n';
            return;
        }
        text_row& row = rows_.emplace_back(text_row{
            printable(message_id_of(task.properties()).value_or("-")),
            std::to_string(attempt_of(task.properties())),
            options_.shows_retries ? spell_time_until_due(task) : format_size(task.body().size()),
            start_of_body(task)});
        if (options_.shows_retries) {
            cut_to_width(row.back(), body_width_before_error);
            row.push_back(printable(previous_error_of(task).value_or("-")));
        }
    }

    /// Returns false if the reader of stdout has gone away.
    bool print() {
        if (rows_.empty())
            return admin::print(json_lines_);
        rows_.insert(rows_.begin(), options_.shows_retries
                                        ? text_row{"ID", "ATTEMPT", "DUE IN", "BODY", "ERROR"}
                                        : text_row{"ID", "ATTEMPT", "SIZE", "BODY"});
        const terminal out = examine_terminal(STDOUT_FILENO, options_.shared.color);
        return admin::print(join_lines(align_rows(rows_, options_.shows_retries ? "<>><<" : "<>><"),
                                       out.is_tty ? out.width : 0));
    }

  private:
    const peek_options& options_;
    std::vector<text_row> rows_;
    std::string json_lines_;
};

int show_ready_tasks(session& session, const peek_options& options, const task_selection& selection,
                     const std::string& queue) {
    task_listing listing(options);
    peeker tasks(session, options.reading, selection, queue,
                 std::bind_front(&task_listing::add, &listing));
    const int exit_status = session.run(tasks.read());
    if (tasks.was_interrupted())
        session.log().warning("interrupted" + tasks.describe_changes());
    else if (exit_status != 0)
        return exit_status;
    if (!listing.print())
        return exit_by_signal(SIGPIPE);
    return exit_status != 0 ? exit_status : to_int(tasks.summarize());
}

int show_retries(session& session, const peek_options& options, const task_selection& selection,
                 const std::string& queue) {
    task_listing listing(options);
    retry_peeker tasks(session, options.reading, options.reader, selection, queue,
                       std::bind_front(&task_listing::add, &listing));
    const int exit_status = session.run(tasks.read());
    if (!listing.print())
        return exit_by_signal(SIGPIPE);
    return exit_status != 0 ? exit_status : to_int(tasks.summarize());
}

} // namespace

int run_peek(const invocation& call) {
    peek_options options;
    command_line line;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false, &line);
    if (!queues)
        return to_int(exit_code::ok);
    const task_selection selection = make_selection(options.selected);
    if (options.shows_retries)
        warn_if_typed(line, {"--quick", "--copy"}, "with --retries", options.shared.warnings);
    else
        warn_if_typed(line, {"--retry", "--within", "--api-url"}, "without --retries",
                      options.shared.warnings);
    if (!selection.is_everything() && !options.shows_retries)
        warn_if_typed(line, {"--quick"}, "with a selection", options.shared.warnings);
    session session(call, options.shared);
    if (options.shows_retries)
        return show_retries(session, options, selection, queues->front());
    return show_ready_tasks(session, options, selection, queues->front());
}

command_table peek_table() {
    static peek_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

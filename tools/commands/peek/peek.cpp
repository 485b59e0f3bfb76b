#include <commands/peek/peek.hpp>

#include <commands/peek/idle_check.hpp>
#include <common/cli/selection_options.hpp>
#include <common/cli/takes.hpp>
#include <common/console/text_table.hpp>
#include <common/task_format/task_line.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <common/units/size.hpp>
#include <queues/admin/work_queue_pass.hpp>

#include <taskwire/printable.hpp>

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <format>

namespace taskwire::tools::admin {

namespace {

constexpr std::uint64_t shown_count_max = 10'000;
/// The longest queue that is copied whole to keep its order. Copying more would take too long.
constexpr std::uint64_t ordered_count_max = 10'000;
constexpr std::uint64_t ordered_bytes_max = std::uint64_t{64} << 20U;
constexpr std::size_t shown_body_size_max = 200;

struct peek_options {
    shared_options shared;
    selection_options selected;
    std::uint64_t count = 10;
    bool is_json = false;
    bool copies = false;
    bool is_quick = false;
    bool is_unchecked = false;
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
        {{"-n,--limit", takes::number(out.count, {1, shown_count_max}), "Show up to N tasks"},
         {"--json", takes::nothing(out.is_json), "Print whole tasks as JSON lines",
          "taskwire producer --jsonl reads this format."},
         {"--copy", takes::nothing(out.copies),
          "Put back copies, even if that alters the messages"},
         {"--quick", takes::nothing(out.is_quick),
          "Touch only the tasks shown, even if that changes the order",
          "The other tasks then keep their TTL. Use this for a peek that runs regularly."},
         unchecked_option(out.is_unchecked)},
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

/// True if workers would count a requeue of this task as a crash. On a quorum queue, they count
/// every requeue of a task except the first.
bool would_gain_crashes(const delivery& task) {
    const crash_marks marks = crash_marks_of(task);
    return marks.noted > 0 || (task.redelivered() && marks.counted);
}

void choose_return_mode(reporter& log, bool copies, const source_queue& source,
                        browse::pass_plan& plan) {
    if (!source.requeues.is_counted() && !copies) {
        // On a classic queue, even one requeue looks like a crash.
        if (!source.requeues.is_classic())
            plan.keeping.needs_copy = would_gain_crashes;
        else if (!source.is_ours)
            log.info(
                std::format("'{}' may belong to another application, so its messages are requeued; "
                            "a taskwire worker would count that as one crash, which --copy avoids",
                            source.name));
        // No worker reads a failed queue or another application's queue, so a requeue is harmless.
        if (!source.is_ours || plan.keeping.copy == browse::copy_to_keep) {
            plan.keeping.prefers_copies = false;
            plan.on_alarm = source.requeues.is_classic() ? browse::alarm_rule::ignore
                                                         : browse::alarm_rule::requeue;
        }
        return;
    }
    if (is_timer_queue(source.name))
        throw advice_error(
            {std::format(
                 "'{}' was not read, because copies of its tasks would start their wait again",
                 source.name),
             "taskwire status counts these tasks; from RabbitMQ 4.3 on, peek needs no copies",
             exit_code::configuration});
    if (!source.is_ours && !copies)
        throw advice_error(
            {std::format("'{}' was not read: it may belong to another application, and on "
                         "this broker a requeue counts towards its delivery limit",
                         source.name),
             "--copy replaces the messages read with copies at the end of the queue, which "
             "lose their exchange, routing key and user_id, and on RabbitMQ 3 their x-death",
             exit_code::configuration});
}

/// Reads the tasks to show, and puts them back. A copy goes to the end of the queue, so the queue
/// keeps its order only if all tasks are copied or none. The tasks shown stay unacknowledged while
/// it is undecided whether to copy the whole queue.
/// *Lifetimes*: the session, the options and the selection are borrowed.
class peeker {
  public:
    peeker(session& session, const peek_options& options, const task_selection& selection,
           std::string queue)
        : session_(session),
          options_(options),
          queue_(std::move(queue)),
          pass_(session.pool(), session.log()),
          search_(selection),
          is_search_(!selection.is_everything()) {}

    asio::awaitable<int> read() {
        browse::pass_plan plan;
        plan.queue = queue_;
        plan.on_alarm = browse::alarm_rule::requeue_if_unchecked;
        plan.is_unchecked = options_.is_unchecked;
        plan.limit = options_.count;
        plan.visit = std::bind_front(&peeker::visit, this);
        plan.make_room = plan.conclude = [this] { return release_held(); };
        return pass_over(session_, {}, pass_, std::move(plan),
                         std::bind_front(&peeker::adapt, this));
    }

    const peek_result& result() const { return result_; }
    bool was_interrupted() const { return pass_.signal() != 0; }

    /// Returns the part of the summary about copied and reordered tasks, or "" if there are none.
    std::string describe_changes() {
        const std::uint64_t copied = pass_.replaced_count();
        if (copied == 0)
            return pass_.may_have_reordered() ? "; the order may have changed" : "";
        if (const auto count = pass_.reader().count();
            count && copied >= *count && pass_.reader().read() > *count)
            return "; all were copied, which restarts any TTL; new tasks may have changed the "
                   "order";
        if (copied >= ready_count())
            return "; all were copied in order, which restarts any TTL (see --quick)";
        return std::format("; {} moved to the end of the queue{}", grouped(copied),
                           reorder_reason_);
    }

    /// Prints the summary, and returns the exit status.
    exit_code summarize() {
        reporter& log = session_.log();
        const bool is_complete =
            !is_search_ || (check_search_is_complete(log, pass_, queue_) &&
                            (!pass_.has_overlapped() || check_overlap(log, queue_, search_)) &&
                            (!pass_.was_overtaken() || check_overtaking(log, queue_, search_)));
        const bool has_all_ids =
            is_complete && search_.report(log, std::format("ready task in '{}'", queue_));
        if (search_.found_count() == 0)
            warn_of_low_priorities(log, pass_, queue_);
        const std::string matches =
            is_search_ ? std::format("{} selected among ", grouped(search_.found_count())) : "";
        log.plain(std::format("{} of {}{} ready tasks in {}{}", grouped(result_.count()), matches,
                              grouped(ready_count()), queue_, describe_changes()));
        if (!is_complete)
            return exit_code::temporary;
        return has_all_ids ? exit_code::ok : exit_code::failed_tasks;
    }

  private:
    enum class return_mode { each_alone, undecided, copy_all };

    std::uint64_t ready_count() {
        return std::max<std::uint64_t>(pass_.reader().count().value_or(0), result_.count());
    }

    void adapt(const source_queue& source, browse::pass_plan& plan) {
        choose_return_mode(session_.log(), options_.copies, source, plan);
        if (is_search_) {
            plan_search(pass_, plan);
        } else if (!plan.keeping.prefers_copies && !options_.is_quick) {
            plan.head_size = options_.count;
        } else if (source.is_ours && !options_.is_quick) {
            has_queue_ttl_ = source.arguments.find("x-message-ttl").has_value();
            needs_copy_ = std::exchange(plan.keeping.needs_copy, nullptr);
            plan.approve = std::bind_front(&peeker::check_order, this, plan.approve);
        }
    }

    asio::awaitable<bool> check_order(std::function<asio::awaitable<bool>()> approve) {
        bool can_keep_order = ready_count() <= ordered_count_max;
        if (can_keep_order && ready_count() > options_.count)
            can_keep_order = co_await is_queue_idle(pass_.copies(), queue_);
        if (can_keep_order)
            return_mode_ = return_mode::undecided;
        else if (ready_count() > ordered_count_max)
            reorder_reason_ =
                std::format(", because it has more than {}", grouped(ordered_count_max));
        else
            reorder_reason_ = ", because it is not idle";
        co_return co_await approve();
    }

    bool needs_copy(const delivery& task) const {
        return return_mode_ == return_mode::copy_all || needs_copy_ == nullptr || needs_copy_(task);
    }

    asio::awaitable<void> visit(browse::read_task task) {
        if (search_.check(task.message) && result_.count() < options_.count)
            result_.add(task.message, options_.is_json);
        held_.push_back(std::move(task));
        if (return_mode_ != return_mode::undecided || held_.size() == options_.count)
            co_await release_held();
    }

    /// Decides whether to copy the whole queue to keep its order. The tasks in held_ serve as a
    /// sample, to estimate the queue's size and whether its tasks have a TTL.
    void decide_return_mode() {
        bool is_copy_needed = false;
        bool has_ttl = has_queue_ttl_;
        std::uint64_t bytes = 0;
        for (const browse::read_task& each : held_) {
            is_copy_needed |= needs_copy(each.message);
            has_ttl |= each.message.properties().expiration.has_value();
            bytes += each.message.size();
        }
        return_mode_ = return_mode::each_alone;
        if (!is_copy_needed)
            return;
        if (has_ttl) {
            reorder_reason_ =
                " as with --quick, because copying the others would restart their TTL";
        } else if (bytes / held_.size() * ready_count() > ordered_bytes_max) {
            reorder_reason_ = std::format(" as with --quick, because it seems to hold more than {}",
                                          format_size(ordered_bytes_max));
        } else {
            return_mode_ = return_mode::copy_all;
            pass_.reader().read_all_in_parts();
        }
    }

    asio::awaitable<void> release_held() {
        if (return_mode_ == return_mode::undecided)
            decide_return_mode();
        for (browse::read_task& each : std::exchange(held_, {}))
            if (needs_copy(each.message))
                pass_.keep(std::move(each));
            else
                pass_.requeue(std::move(each));
        co_return;
    }

    session& session_;
    const peek_options& options_;
    std::string queue_;
    browse::queue_pass pass_;
    task_search search_;
    peek_result result_;
    std::vector<browse::read_task> held_;
    std::string reorder_reason_;
    /// Selects the tasks that are put back as copies. If null, every task goes to
    /// queue_pass::keep().
    bool (*needs_copy_)(const delivery&) = nullptr;
    return_mode return_mode_ = return_mode::each_alone;
    bool is_search_;
    bool has_queue_ttl_ = false;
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
    peeker tasks(session, options, selection, queues->front());
    const int exit_status = session.run(tasks.read());
    const peek_result& result = tasks.result();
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

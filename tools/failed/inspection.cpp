#include <failed/inspection.hpp>

#include <failed/listing.hpp>
#include <io/descriptor.hpp>
#include <io/escalate.hpp>
#include <task_format/delay.hpp>
#include <task_format/queue_plan.hpp>
#include <task_format/task_parser.hpp>
#include <units/number.hpp>

#include <asio/co_spawn.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <exception>
#include <memory>
#include <optional>
#include <utility>

namespace taskwire::tools::failed {

namespace {

std::uint64_t seconds_since_1970() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::seconds>(now).count());
}

/// True if the same will happen to the next task.
bool concerns_all(const publish_outcome& outcome) {
    return outcome.what() != publish_outcome::kind::refused ||
           outcome.code() == reply_code::access_refused || outcome.code() == errc::channel_closed;
}

} // namespace

inspection::inspection(asio::io_context& io, failed_options& options, const connect_options& to,
                       reporter& say)
    : io_(io),
      options_(options),
      say_(say),
      context_(make_advice_context(say.tool(), to, options.failed_queue)),
      strand_(asio::make_strand(asio::any_io_executor(io.get_executor()))),
      probe_changed_(strand_),
      copies_(strand_, with_alarm_reports(to)),
      names_(options.ids),
      signals_(strand_),
      now_s_(seconds_since_1970()) {
    how_.connect = to;
    how_.recovery.reconnect_for = std::chrono::milliseconds::zero();
}

inspection_result inspection::run() {
    const auto on_end = [this](const std::exception_ptr& fault) {
        signals_.stop();
        say_.line().erase();
        say_.line().detach();
        escalate(fault);
    };
    asio::co_spawn(strand_, work(), on_end);
    io_.run();
    return std::move(result_);
}

asio::awaitable<void> inspection::work() {
    std::optional<error> failure;
    try {
        co_await inspect();
    } catch (const error& fault) {
        failure.emplace(fault);
    }
    if (failure)
        fail(advise(*failure, context_));
    co_await copies_.drain();
    co_await copies_.rest();
    if (returned_)
        returned_->keep_all();
    if (reader_) {
        const bool are_back = co_await reader_->close();
        if (!are_back)
            returned_->warn_of_hidden_tasks();
    }
    if (has_looked_) {
        if (!result_.is_cut_short())
            result_.missing = names_.missing();
        result_.ambiguous = names_.ambiguous();
        if (!result_.ambiguous.empty())
            result_.shown.clear();
        if (result_.has_found_none() && say_.verbosity() >= 0)
            co_await count_waiting();
    }
    if (client_) {
        std::error_code lost;
        co_await client_.close(asio::redirect_error(asio::use_awaitable, lost));
    }
}

asio::awaitable<void> inspection::inspect() {
    client_ = co_await client::open(strand_, how_);
    co_await correct_names();
    reader_ = std::make_unique<queue_reader>(client_, options_.failed_queue);
    const bool is_there = co_await reader_->open();
    if (!is_there) {
        co_await explain_missing_queue();
        co_return;
    }
    const bool goes_on = co_await is_wanted();
    if (!goes_on)
        co_return;
    returned_ =
        std::make_unique<returner>(client_, *reader_, copies_, marks_, say_, options_.failed_queue,
                                   safe_policy(options_.queue, context_.vhost));
    co_await returned_->prepare();
    const bool may_read = co_await check_for_alarm();
    if (!may_read)
        co_return;
    signals_.start([this](int number) { on_signal(number); });
    has_looked_ = true;
    result_.present = reader_->count().value_or(0);
    result_.has_company = reader_->has_company();
    co_await read_all();
    result_.held_elsewhere = reader_->held_elsewhere();
    if (!options_.ids.empty() && names_.missing().empty()) { // the other tasks do not matter
        result_.has_company = false;
        result_.held_elsewhere = 0;
        result_.skipped.clear();
    }
}

/// Messages show QUEUE.failed, so people type that for QUEUE. But a worker may have failed tasks of
/// such a queue, too.
asio::awaitable<void> inspection::correct_names() {
    const std::string work = options_.queue.substr(0, options_.queue.rfind(failed_queue_of("")));
    const std::string typed = options_.queue;
    if (work.empty() || failed_queue_of(work) != typed ||
        options_.failed_queue != failed_queue_of(typed)) {
        co_return;
    }
    const bool has_failed_queue = co_await may_exist(client_, options_.failed_queue);
    if (!has_failed_queue) {
        options_.queue = work;
        options_.failed_queue = typed;
    }
}

connect_options inspection::with_alarm_reports(connect_options to) {
    to.on_blocked = [this](bool is_blocked, std::string_view reason) {
        on_blocked(is_blocked, reason);
    };
    return to;
}

void inspection::on_blocked(bool is_blocked, std::string_view reason) {
    alarm_reason_ = reason;
    probe_changed_.now();
    if (!has_looked_) // check_for_alarm() reports it
        return;
    say_.warning(describe_blocked(is_blocked, reason));
    if (is_blocked)
        say_.warning_once("if this run ends before the alarm does, some tasks may be duplicated");
}

/// The broker reports an alarm only to a connection that publishes, and stores what that has sent
/// when the alarm ends, even if it is closed by then. So the first message goes to no queue.
asio::awaitable<bool> inspection::probe_for_alarm() {
    try {
        co_await copies_.ready();
    } catch (const error&) {
        co_return false; // the first copy reports it
    }
    const auto is_returned = std::make_shared<bool>(false);
    is_probing_ = true;
    copies_.publish("", message_copy({}, "", ""), "",
                    [this, is_returned](const publish_outcome& outcome) {
                        *is_returned = outcome.what() == publish_outcome::kind::returned;
                        is_probing_ = false;
                        probe_changed_.now();
                    });
    while (is_probing_ && !copies_.is_blocked()) // until the confirm timeout at most
        co_await probe_changed_.wait();
    const bool has_alarm = copies_.is_blocked();
    if (has_alarm || !*is_returned)
        co_await copies_.rest();
    co_return has_alarm;
}

/// Returns false if an alarm rules the run out. `rm` always goes on: it may be what ends the alarm.
asio::awaitable<bool> inspection::check_for_alarm() {
    if (reader_->seems_empty())
        co_return true;
    const bool has_alarm = co_await probe_for_alarm();
    if (!has_alarm)
        co_return true;
    const std::string alarm =
        fmt::format("the broker has a memory or disk alarm ({})", alarm_reason_);
    if (options_.what == action::retry ||
        (options_.what != action::remove && returned_->is_requeue_counted())) {
        fail({fmt::format("{}, so no task of '{}' was read", alarm, options_.failed_queue),
              "try again when the alarm has ended", exit_code::temporary});
        co_return false;
    }
    say_.warning(fmt::format("{}; the remaining tasks are requeued instead of copied", alarm));
    returned_->requeue_only();
    co_return true;
}

asio::awaitable<void> inspection::read_all() {
    while (true) {
        if (!is_selecting_ && !returned_->needs_the_rest())
            reader_->stop();
        auto task = co_await reader_->next();
        if (task) {
            show_progress();
            co_await consider(*task);
        } else if (reader_->is_full()) {
            co_await returned_->make_room();
        } else {
            break;
        }
    }
    result_.present = std::max(result_.present, reader_->read());
    co_await copies_.drain(); // the outcomes settle the originals
    auto late = co_await reader_->surplus();
    while (late) {
        if (!take_repeat(*late))
            returned_->add(std::move(*late));
        late = co_await reader_->surplus();
    }
    for (read_task& each : candidates_) {
        failed_task about = describe(each.message);
        result_.checked -= is_selecting_ ? 0 : 1; // it is unknown whether this one was meant
        if (is_selecting_ && names_.is_meant(about.id))
            co_await treat(std::move(each), std::move(about));
        else
            returned_->add(std::move(each));
    }
    co_await returned_->finish();
}

/// No method lists queues, so this asks for the retry queues that the options imply. The result is
/// only a hint, so an error just ends the count.
asio::awaitable<void> inspection::count_waiting() {
    const auto times = with_delay_queue_times(options_.retries.times);
    try {
        const table server = co_await client_.server_properties();
        std::vector<std::string> queues;
        for (const std::chrono::milliseconds time : times) {
            queues.push_back(retry_queue_name(options_.queue, time));
            if (needs_high_priority_retry_queues(version_of(server)))
                queues.push_back(retry_queue_name(options_.queue, time, retry_priority::high));
        }
        for (const std::string& queue : queues) {
            const auto ready = co_await count_ready(client_, queue);
            result_.waiting += ready.value_or(0);
        }
    } catch (const error& fault) {
        say_.detail(fmt::format("cannot count the tasks that wait for a retry: {}", fault.what()));
    }
}

/// The failed queue is made when the first task fails, unless a worker has made both.
asio::awaitable<void> inspection::explain_missing_queue() {
    const bool has_worked = co_await may_exist(client_, options_.queue);
    if (has_worked && options_.failed_queue == failed_queue_of(options_.queue)) {
        has_looked_ = true;
        co_return;
    }
    const std::string& name = has_worked ? options_.failed_queue : options_.queue;
    fail({fmt::format("queue '{}' does not exist", name),
          "check the name, and the vhost in the URL", exit_code::configuration});
}

/// Asks before all tasks are deleted.
asio::awaitable<bool> inspection::is_wanted() {
    if (options_.what != action::remove || !options_.ids.empty() || options_.is_confirmed)
        co_return true;
    const auto count = reader_->count();
    say_.line().print(fmt::format("delete {} {} tasks in '{}'? [y/N] ",
                                  options_.which.is_everything() ? "all" : "the matches among the",
                                  count ? grouped(*count) : "", options_.failed_queue));
    const status_flags_guard flags(STDIN_FILENO); // the terminal is our parent's, too
    asio::posix::stream_descriptor terminal(strand_, ::dup(STDIN_FILENO));
    std::error_code fault;
    co_await terminal.async_wait(asio::posix::stream_descriptor::wait_read,
                                 asio::redirect_error(asio::use_awaitable, fault));
    std::array<char, 64> answer{};
    const bool has_answer = !fault && ::read(STDIN_FILENO, answer.data(), answer.size()) > 0;
    co_return has_answer && (answer[0] == 'y' || answer[0] == 'Y');
}

/// Returns true, and takes the task, if this run has read it before.
bool inspection::take_repeat(read_task& task) {
    const run_marks::origin from = marks_.origin_of(task.message.headers());
    if (from == run_marks::origin::unseen)
        return false;
    if (from == run_marks::origin::recopied) { // two runs would chase each other's copies
        result_.has_company = true;
        reader_->stop();
    }
    returned_->add_repeat(std::move(task));
    return true;
}

asio::awaitable<void> inspection::consider(read_task& task) {
    if (take_repeat(task))
        co_return;
    failed_task about = describe(task.message);
    if (about.failed_at_s > now_s_ && task.message.properties().priority.value_or(0) > 0)
        reader_->note_arrival(); // it has overtaken tasks that were there at the start
    auto fit = id_finder::match::none;
    if (is_selecting_) {
        ++result_.checked;
        const std::string origin = source_queue_of(task.message);
        if (!origin.empty() && origin != options_.queue)
            ++result_.skipped[origin];
        else if (options_.which.takes(about, now_s_))
            fit = options_.ids.empty() ? id_finder::match::whole : names_.look(about.id);
    }
    result_.matched += fit != id_finder::match::none ? 1 : 0;
    if (fit == id_finder::match::whole) {
        co_await treat(std::move(task), std::move(about));
    } else if (fit == id_finder::match::none) {
        returned_->add(std::move(task));
    } else if (options_.what == action::show) {
        show(task.message); // now, so that the task keeps its place; dropped if it is ambiguous
        returned_->add(std::move(task));
    } else {
        reader_->pin(task.where);
        candidates_.push_back(std::move(task));
    }
}

void inspection::show(const delivery& task) {
    if (options_.body_only)
        result_.shown = task.body();
    else if (options_.json)
        append_whole_task(result_.shown.erase(), task);
    else
        result_.shown = render_details(details_of(task));
}

asio::awaitable<void> inspection::treat(read_task task, failed_task about) {
    switch (options_.what) {
    case action::list:
        result_.listed.push_back(std::move(about));
        if (options_.json && options_.body_only)
            append_whole_task(result_.shown, task.message);
        if (options_.count_max != 0 && result_.listed.size() >= options_.count_max)
            stop_selecting();
        break;
    case action::show:
        show(task.message);
        stop_selecting();
        break;
    case action::retry:
        co_await retry(std::move(task));
        co_return;
    case action::remove:
        reader_->acknowledge(task.where, [this](settle_result what) {
            ++(what == settle_result::sent ? result_.done : result_.not_done);
        });
        co_return;
    }
    returned_->add(std::move(task));
}

asio::awaitable<void> inspection::retry(read_task task) {
    const auto kept = std::make_shared<read_task>(std::move(task));
    message_copy copy = copy_for_retry(kept->message, new_ids_.next(), copies_.login());
    marks_.mark_retried(copy.headers());
    const auto on_outcome = [this, kept](const publish_outcome& outcome) {
        on_retried(*kept, outcome);
    };
    co_await publish_copy(copies_, options_.queue, copy, kept->message.body(), on_outcome);
}

void inspection::on_retried(read_task& task, const publish_outcome& outcome) {
    if (outcome.confirmed()) {
        ++result_.done;
        // If its channel has closed meanwhile, the task stays in the failed queue as well.
        return reader_->acknowledge(task.where, [](settle_result) {});
    }
    ++result_.not_done;
    returned_->add(std::move(task));
    if (outcome.what() == publish_outcome::kind::returned) {
        return fail({fmt::format("queue '{}' does not exist", options_.queue),
                     "start a worker first: it creates the queue", exit_code::configuration});
    }
    if (outcome.code() == reply_code::access_refused)
        return fail(advise(outcome.code(), outcome.text(), context_));
    say_.warning_once(fmt::format("'{}' did not accept a task: {} ({})", options_.queue,
                                  to_string(outcome.what()), outcome.text()));
    if (concerns_all(outcome))
        stop_selecting();
}

/// The second signal has its usual effect: the broker takes all tasks back.
void inspection::on_signal(int number) {
    result_.ended_by = number;
    signals_.release();
    stop_selecting();
    reader_->stop();
    if (copies_.is_blocked()) // no confirm would come
        copies_.close();
}

void inspection::show_progress() {
    const auto now = redrawn_line::clock::now();
    if (say_.line().due(now)) {
        say_.line().update(
            fmt::format("{} of {} read", grouped(reader_->read()), grouped(result_.present)), now);
    }
}

void inspection::fail(const advice& what) {
    if (!result_.problem) {
        result_.problem = what.code;
        say_.error(what.problem, what.remedy);
    }
    stop_selecting();
}

} // namespace taskwire::tools::failed

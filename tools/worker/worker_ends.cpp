#include <worker/worker.hpp>

#include <broker/queues.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <unistd.h>

namespace taskwire::tools::worker {

namespace {

/// From the end of a channel until the broker shows its tasks in the queue: some milliseconds,
/// unless it is busy.
constexpr std::chrono::seconds return_time_max{2};
constexpr std::size_t named_task_count_max = 5;
/// From the end of the last task until the broker has answered all, when the worker was told to
/// end. A task that goes back may need 5 s.
constexpr std::chrono::seconds settle_time_max{8};

std::string name_of(int signal) {
    const char* const name = ::sigabbrev_np(signal);
    return name != nullptr ? name : fmt::format("signal {}", signal);
}

/// Codes that close a channel, not its connection. Source: AMQP 0-9-1, 1.4.
bool is_channel_error(const error& why) {
    return why.code() == reply_code::access_refused || why.code() == reply_code::not_found ||
           why.code() == reply_code::resource_locked ||
           why.code() == reply_code::precondition_failed ||
           why.code() == reply_code::content_too_large || why.code() == reply_code::no_consumers;
}

} // namespace

crew::handlers worker::make_handlers() {
    return {
        .on_idle = [this] { changed(); },
        .on_overdue = std::bind_front(&worker::on_overdue, this),
        .on_away =
            [this](const work_queue& queue, const error& refusal) {
                if (!watch_.may_await_queue(refusal, queue.name))
                    fail(advise(refusal, queue.context));
            },
        .on_back = [this](const work_queue& queue) { watch_.on_queue_back(queue.name); },
        .on_lost = std::bind_front(&worker::on_lost, this),
    };
}

void worker::on_event(const desk::task_event& what) {
    rungs& waiting = queues_[what.from.value_or(0)].waiting;
    lookout_.on_event(what);
    status_.on_event(what, tasks());
    switch (what.what) {
    case desk::task_event::kind::over:
        return on_task_end(waiting, what.end);
    case desk::task_event::kind::delayed:
        return waiting.on_retry(what.time, rungs::clock::now());
    case desk::task_event::kind::command_unusable:
        return fail(to_int(exit_code::configuration),
                    fmt::format("'{}': {}", options_.command.front(), what.error),
                    "the task is back in the queue; check the command");
    default:
        return;
    }
}

void worker::on_task_end(rungs& waiting, const desk::task_end& end) {
    using desk::task_fate;
    if (end.fate == task_fate::retried) {
        waiting.on_retry(end.rung, rungs::clock::now(), end.retry_in);
        if (next_check_.expiry() > clock::now() + end.retry_in)
            next_check_.cancel(); // it would be too late
    }
    if (end.fate == task_fate::failed && options_.retries.at_end == desk::next_step::keep)
        waiting.on_kept();
}

void worker::on_overdue(std::size_t queue, const error& why, const std::string& task_id) {
    returning_until_ = clock::now() + return_time_max;
    advice what = advise(why, queues_[queue].context);
    if (why.code() == errc::consumer_cancelled) {
        if (task_id.empty())
            return say_.detail("the broker has cancelled the consumer; consuming again");
        what = {"the broker has taken it back before it was done",
                "if it ran too long, raise consumer_timeout on the broker, or give --timeout"};
    }
    on_event({.what = desk::task_event::kind::taken_back,
              .task = task_id,
              .error = what.problem,
              .remedy = what.remedy,
              .from = queue});
}

void worker::on_lost(const work_queue& queue, const error& why) {
    if (state_ == state::closing || is_lost_)
        return;
    if (why.code() == reply_code::not_found && !is_away(why)) {
        fail(to_int(exit_code::configuration), fmt::format("queue '{}' was deleted", queue.name),
             "start again to have it created");
        if (const std::string running = running_tasks(); !running.empty())
            say_.info("waiting for " + running);
    } else if (why.code() == errc::consumer_cancelled) {
        fail(to_int(exit_code::unavailable),
             fmt::format("the broker has cancelled the consumer of queue '{}'", queue.name),
             "--on-cancel retry consumes again");
    } else if (is_away(why) || is_channel_error(why)) {
        fail(advise(why, queue.context));
    } else {
        // The connection has ended; every channel reports it.
        on_connection_ended(why.reason() != nullptr ? *why.reason()
                                                    : close_reason{why.code(), {}, false, {}});
    }
}

void worker::on_connection_event(const any_client_event& event) {
    watch_.on_event(event);
    if (std::holds_alternative<client_event::lost>(event))
        crew_.tell(&desk::desk::connection_lost);
    if (std::holds_alternative<client_event::recovered>(event)) {
        crew_.on_connection_back();
        lookout_.on_reconnected();
    }
}

void worker::on_connection_ended(const close_reason& why) {
    if (state_ == state::closing || std::exchange(is_lost_, true))
        return;
    const std::string running = running_tasks();
    fail(advise(why.code ? why : close_reason{errc::connection_lost, {}, false, {}}, context_));
    if (!running.empty()) {
        say_.warning(fmt::format("terminating {}; the broker will deliver what was not finished "
                                 "again",
                                 running));
    }
    crew_.tell(&desk::desk::connection_ended);
    changed();
}

/// A closed stdout ends the worker, as it ends any filter, but in order.
void worker::on_output_failure(std::error_code why) {
    if (why == std::errc::broken_pipe)
        status_.on_fault(exit_by_signal(SIGPIPE));
    else
        fail(to_int(exit_code::temporary), "cannot write to stdout: " + why.message(), {});
    give_up();
}

void worker::on_signal(int number) {
    if (signals_.count() > 2)
        die(number);
    status_.on_signal(exit_by_signal(number), number == SIGINT);
    if (signals_.count() == 2) {
        const std::string running = running_tasks();
        say_.info(running.empty() ? name_of(number) + ": ending"
                                  : fmt::format("{}: terminating {}", name_of(number), running));
        return give_up();
    }
    if (state_ == state::starting)
        return stop_starting();
    stop();
    if (const std::string running = running_tasks(); !running.empty()) {
        say_.info(fmt::format("{}: no more tasks; waiting for {}; once more terminates them",
                              name_of(number), running));
    }
}

void worker::stop() {
    stopped_at_ = clock::now();
    drain(false);
    crew_.tell(&desk::desk::stop);
    if (!options_.drain_timeout) // which ends all
        watch_reader();
    changed();
}

/// It waits for the broker or its queue.
void worker::stop_starting() {
    stopped_at_ = clock::now();
    stop_starting_.emit(asio::cancellation_type::terminal);
}

/// Exits at once. The closed connection makes the broker requeue the tasks.
void worker::die(int number) {
    crew_.kill();
    say_.line().erase();
    ::_exit(exit_by_signal(number));
}

/// `with_surplus`: tasks in flight are still worked on.
void worker::drain(bool with_surplus) {
    crew_.tell(&desk::desk::drain, with_surplus);
    lookout_.on_draining();
    if (options_.drain_timeout && !std::exchange(is_drain_timed_, true))
        call_after(drain_over_, *options_.drain_timeout, &worker::on_drain_time_over);
    changed();
}

void worker::give_up() {
    crew_.tell(&desk::desk::give_up);
    changed();
}

void worker::fail(int status, const std::string& problem, const std::string& remedy) {
    if (status_.on_fault(status))
        say_.error(problem, remedy);
    drain(false);
}

void worker::call_after(asio::steady_timer& timer, std::chrono::milliseconds time,
                        void (worker::*what)()) {
    timer.expires_after(time);
    timer.async_wait([this, what](std::error_code stopped) {
        if (!stopped && state_ != state::closing)
            (this->*what)();
    });
}

void worker::on_time_over() {
    say_.detail("--max-time is over");
    if (state_ == state::starting) {
        status_.on_fault(to_int(exit_code::temporary));
        return stop_starting();
    }
    stop();
}

void worker::on_drain_time_over() {
    if (tasks().busy_count() == 0)
        return;
    status_.on_fault(to_int(exit_code::temporary));
    const std::string running = running_tasks();
    say_.warning("--drain-timeout is over" + (running.empty() ? "" : ": terminating " + running));
    give_up();
}

/// What it has not settled by now, it delivers again once the connection has ended.
void worker::on_settle_time_over() {
    say_.warning(fmt::format("{} does not answer; ending all the same", context_.hosts));
    is_silent_ = true;
    changed_.now();
}

/// "2 tasks (a, b)"; "" if there are none.
std::string worker::running_tasks() const {
    const std::vector<std::string> ids = tasks().running_ids();
    if (ids.empty() || options_.command.empty())
        return {};
    const std::size_t named = std::min(ids.size(), named_task_count_max);
    return fmt::format(
        "{} task{} ({}{})", ids.size(), ids.size() == 1 ? "" : "s",
        fmt::join(ids.begin(), ids.begin() + static_cast<std::ptrdiff_t>(named), ", "),
        ids.size() > named ? ", …" : "");
}

void worker::changed() {
    idle_.on_change();
    if (stopped_at_ && tasks().is_idle() && !std::exchange(is_settling_, true))
        call_after(settle_over_, settle_time_max, &worker::on_settle_time_over);
    if (!tasks().takes_tasks() || tasks().is_at_end()) // nobody awaits less than the end
        changed_.now();
}

} // namespace taskwire::tools::worker

#include <worker/worker.hpp>

#include <broker/queues.hpp>
#include <io/escalate.hpp>
#include <worker/event_text.hpp>

#include <asio/co_spawn.hpp>
#include <fmt/format.h>

#include <csignal>
#include <unistd.h>

namespace taskwire::tools::worker {

namespace {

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
        .on_idle =
            [this] {
                shift_.on_idle(clock::now());
                watch_shift();
            },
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

void worker::on_event(const scheduling::task_event& what) {
    lookout_.on_event(what);
    shift_.on_event(what);
    census_.on_event(what);
    if (what.what == scheduling::task_event::kind::command_unusable)
        fail({fmt::format("'{}': {}", options_.command.front(), what.error),
              "the task is back in the queue; check the command", exit_code::configuration});
}

void worker::on_overdue(std::size_t queue, const error& why, const std::string& task_id) {
    shift_.on_taken_back(clock::now());
    advice what = advise(why, queues_[queue].context);
    if (why.code() == errc::consumer_cancelled) {
        if (task_id.empty())
            return say_.detail("the broker has cancelled the consumer; consuming again");
        what = {"the broker has taken it back before it was done",
                "if it ran too long, raise consumer_timeout on the broker, or give --timeout"};
    }
    on_event({.what = scheduling::task_event::kind::taken_back,
              .task = task_id,
              .error = what.problem,
              .remedy = what.remedy,
              .from = queue});
}

void worker::on_lost(const work_queue& queue, const error& why) {
    if (shift_.is(phase::closing) || is_lost_)
        return;
    if (why.code() == reply_code::not_found && !is_away(why)) {
        fail({fmt::format("queue '{}' was deleted", queue.name), "start again to have it created",
              exit_code::configuration});
        if (const std::string running = running_tasks(); !running.empty())
            say_.info("waiting for " + running);
    } else if (why.code() == errc::consumer_cancelled) {
        fail({fmt::format("the broker has cancelled the consumer of queue '{}'", queue.name),
              "--on-cancel retry consumes again", exit_code::unavailable});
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
        crew_.tell(&scheduling::desk::connection_lost);
    if (std::holds_alternative<client_event::recovered>(event)) {
        crew_.on_connection_back();
        lookout_.on_reconnected();
    }
}

void worker::on_connection_ended(const close_reason& why) {
    if (shift_.is(phase::closing) || std::exchange(is_lost_, true))
        return;
    const std::string running = running_tasks();
    fail(advise(why.code ? why : close_reason{errc::connection_lost, {}, false, {}}, context_));
    if (!running.empty()) {
        say_.warning(fmt::format("terminating {}; the broker will deliver what was not finished "
                                 "again",
                                 running));
    }
    crew_.tell(&scheduling::desk::connection_ended);
    watch_shift();
}

/// A closed stdout ends the worker, as it ends any filter, but in order.
void worker::on_output_failure(std::error_code why) {
    watchdog_.on_abort();
    if (why != std::errc::broken_pipe)
        fail({"cannot write to stdout: " + why.message(), {}, exit_code::temporary});
    shift_.on_output_lost(exit_by_signal(SIGPIPE), clock::now());
    carry_out();
}

void worker::fail(const advice& what) {
    if (shift_.on_fault(to_int(what.code), clock::now()))
        say_.error(what.problem, what.remedy);
    carry_out();
}

std::string worker::running_tasks() const {
    return options_.command.empty() ? "" : describe_tasks(desk_.running_ids());
}

// --- what the shift says

void worker::carry_out() {
    while (const auto next = shift_.poll())
        obey(*next);
    crew_.carry_out();
    watch_shift();
}

void worker::watch_shift() {
    alarm_.ring_by(shift_.deadline(), [this] {
        watchdog_.on_stdout_written(out_.written());
        shift_.on_deadline({out_.written(), out_.pending()}, clock::now());
        carry_out();
    });
    if (shift_.is_over())
        changed_.now();
}

void worker::obey(const scheduling::shift_event& what) {
    using said = scheduling::shift_event::kind;
    switch (what.what) {
    case said::ask_if_empty:
        return asio::co_spawn(strand_, look_for_tasks(), escalate);
    case said::abort_start:
        return abort_start_.emit(asio::cancellation_type::terminal);
    case said::die:
        crew_.kill();
        say_.line().erase();
        ::_exit(exit_by_signal(what.signal));
    case said::draining:
        return lookout_.on_draining();
    case said::time_over:
        if (shift_.is(phase::starting)) {
            return say_.error(
                fmt::format("--max-time expired before the worker could take tasks from {}",
                            context_.hosts),
                "check that the broker is available, or raise --max-time");
        }
        [[fallthrough]];
    default:
        return lookout_.say(describe(what, options_, context_.hosts));
    }
}

asio::awaitable<void> worker::look_for_tasks() {
    const census::finding found = co_await census_.look_for_tasks();
    if (found.refusal)
        fail(*found.refusal);
    shift_.on_answer(found.is_empty, clock::now());
    carry_out();
}

} // namespace taskwire::tools::worker

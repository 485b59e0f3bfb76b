#include <commands/worker/worker.hpp>

#include <commands/worker/report/event_text.hpp>
#include <common/io/escalate.hpp>
#include <queues/broker/queues.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <csignal>
#include <format>
#include <unistd.h>

namespace taskwire::tools::worker {

driver::handlers worker::make_handlers() {
    return {
        .on_scheduled = [this] { std::ranges::for_each(limits_, &shared_limit::on_scheduled); },
        .on_idle =
            [this] {
                lifecycle_.on_idle(clock::now());
                watch_lifecycle();
            },
        .on_delivery =
            [this](std::size_t queue, const scheduling::task_facts& task) {
                pauses_[queue].on_delivery();
                empty_check_.on_delivery(queue, task);
            },
        .on_taken_back = std::bind_front(&worker::on_taken_back, this),
        .on_unavailable = [this](std::size_t queue,
                                 const error& why) { supervisor_.on_unavailable(queue, why); },
        .on_available = [this](std::size_t queue) { watch_.on_queue_back(queues_[queue].name); },
        .on_consumer_failed = std::bind_front(&worker::on_consumer_failed, this),
        .on_fetch_failed = [this](std::size_t queue,
                                  const error& why) { supervisor_.on_fetch_failed(queue, why); },
        .complete_traits = [this](std::size_t queue) { return supervisor_.complete_traits(queue); },
    };
}

void worker::on_event(const scheduling::task_event& what) {
    monitor_.on_event(what);
    lifecycle_.on_event(what);
    const std::size_t queue = what.queue.value_or(0);
    if (what.kind == scheduling::event_kind::retried && options_.exit_when_empty)
        empty_check_.on_retried(what);
    if (what.kind == scheduling::event_kind::breaker_opened)
        asio::co_spawn(strand_, supervisor_.complete_traits(queue), escalate);
    if (what.kind == scheduling::event_kind::kept)
        queues_[queue].has_failed_queue = true;
    // Unlike fail(), report_fatal() does not list the running tasks. That list would mislead here:
    // other tasks may count as running only because their failed exec has not been reported yet.
    if (what.kind == scheduling::event_kind::command_unusable)
        report_fatal({std::format("'{}': {}", options_.command.front(), what.error),
                      "check the command; its tasks stay in the queue", exit_code::configuration});
}

void worker::on_taken_back(std::size_t queue, const error& why, const std::string& task_id) {
    lifecycle_.on_taken_back(clock::now());
    if (why.code() == errc::request_timed_out && task_id.empty())
        return say_.detail("the queue answers again");
    advice what = advise(why, queues_[queue].context);
    if (why.code() == errc::consumer_cancelled) {
        if (task_id.empty())
            return say_.detail("the broker has cancelled the consumer; consuming again");
        what = {std::format("terminating it, because the broker took it back, or queue '{}' was "
                            "deleted and created again",
                            queues_[queue].name),
                "if the queue was deleted, publish the task again; if the task ran too long, set "
                "--ack-deadline to the broker's consumer_timeout"};
    }
    on_event({.kind = scheduling::event_kind::taken_back,
              .task_id = task_id,
              .error = what.problem,
              .remedy = what.remedy,
              .queue = queue});
}

void worker::on_consumer_failed(std::size_t queue, const error& why) {
    if (lifecycle_.is(phase::closing) || is_lost_)
        return;
    if (why.code() == errc::consumer_cancelled) {
        // The worker cannot rule out a deletion: RabbitMQ 4.3 can still report that a quorum queue
        // exists after the queue's deletion has cancelled the consumer.
        fail({std::format("the broker has cancelled the consumer of queue '{}'",
                          queues_[queue].name),
              "the queue may have been deleted; if not, use --on-cancel retry to keep consuming",
              exit_code::unavailable});
    } else if (is_channel_error(why)) {
        supervisor_.on_failed(queue, why);
    } else {
        // The connection has ended; every channel reports it.
        on_connection_ended(why.reason() != nullptr ? *why.reason()
                                                    : close_reason{why.code(), {}, false, {}});
    }
}

void worker::on_connection_event(const any_client_event& event) {
    watch_.on_event(event);
    if (lifecycle_.is(phase::starting))
        std::ranges::for_each(limits_, &shared_limit::on_early_outage);
    if (const auto* lost = std::get_if<client_event::lost>(&event)) {
        for (pause_watch& each : pauses_)
            each.on_disconnected();
        roll_calls_.stop_listening();
        empty_check_.on_disconnected(lost->why);
        driver_.receipts().on_disconnected();
        driver_.call(&scheduling::scheduler::on_disconnected);
        for (shared_limit& each : limits_)
            each.on_main_lost(to_error(lost->why));
    }
    if (std::holds_alternative<client_event::recovered>(event)) {
        driver_.on_reconnected();
        monitor_.on_reconnected();
        empty_check_.on_reconnected();
        services_.on_reconnected();
    }
}

/// Gives up optional channels after the broker has refused a channel. The worker stops only if the
/// limit itself is too low for the channels that it needs. A higher limit does not guarantee enough
/// channels, because other processes may use a part of the limit, but such a shortage can pass.
void worker::on_channel_shortage(const error& refusal) {
    // One channel in addition to those of the queues and shared limits is needed to publish copies.
    const std::uint64_t needed = scheduler_.channel_count() + limits_.size() + 1;
    const std::uint64_t limit = is_channel_limit(refusal)
                                    ? parse_refusal(*refusal.reason()).limit.value_or(needed)
                                    : needed;
    counter_.release();
    std::ranges::for_each(limits_, &shared_limit::release_optional_channel);
    if (limit < needed + roll_calls_.size() || over_.has_made_room() || !watch_.is_connected())
        roll_calls_.give_up_channels(scheduling::saturating_sub(limit, needed));
    if (over_.has_made_room())
        driver_.free_channels();
    advice what = advise(refusal, context_);
    what.problem += std::format(", and this worker needs {}", needed);
    if (limit >= needed)
        what.problem += " beside those of other connections";
    const bool is_shared = limit > needed + roll_calls_.size();
    // If the consumers took the last channel, no worker could publish a retry. So this worker gives
    // up one consumer if it can.
    const bool may_take_last = limit + 1 == needed || (is_shared && !watch_.is_connected());
    if (may_take_last && scheduler_.spare_one_consumer(!is_shared)) {
        what.problem += ", so two of its slots share one";
        driver_.call(&scheduling::scheduler::on_deadline);
    } else if (limit + (options_.fetches_on_demand() ? 0 : 1) < needed) {
        // A worker with standing consumers can manage with one channel too few, because it can
        // borrow a consumer's channel; see driver::lend_channel. Here even that is not enough.
        // Stop instead of draining: no channel is left to publish retries, so a drain would hang.
        if (lifecycle_.is(phase::working))
            lifecycle_.stop(clock::now());
        const advice fatal{what.problem, "use fewer --jobs or queues; " + what.remedy,
                           exit_code::configuration};
        if (watch_.is_connected())
            return fail(fatal);
        report_fatal(fatal);
        // Close the client, because each reconnect would run into the same limit.
        return over_.main().close(asio::detached);
    }
    if (limit < needed || !watch_.is_connected())
        say_.warning_once("channels", what.problem + "; " + what.remedy);
}

void worker::on_connection_ended(const close_reason& why) {
    const bool is_start_aborted = lifecycle_.is(phase::starting) && lifecycle_.is_stopped();
    if (is_start_aborted || lifecycle_.is(phase::closing) || std::exchange(is_lost_, true))
        return;
    const std::string running = running_tasks();
    report_fatal(
        advise(why.code ? why : close_reason{errc::connection_lost, {}, false, {}}, context_));
    if (!running.empty()) {
        say_.warning(
            std::format("terminating {}; the broker will redeliver the unfinished tasks", running));
    }
    driver_.call(&scheduling::scheduler::on_connection_ended);
    watch_lifecycle();
}

/// Stops the worker when stdout cannot be written. If the reader has gone, the worker exits with
/// the status of SIGPIPE, as any filter does, but first terminates its runs and hands their tasks
/// back.
void worker::on_output_failure(std::error_code why) {
    watchdog_.on_abort();
    if (why != std::errc::broken_pipe)
        report_fatal({"cannot write to stdout: " + why.message(), {}, exit_code::temporary});
    lifecycle_.on_output_lost(exit_by_signal(SIGPIPE), clock::now());
    carry_out();
}

void worker::fail(const advice& what) {
    if (!report_fatal(what) || scheduler_.is_aborted())
        return;
    if (const std::string running = running_tasks(); !running.empty())
        say_.info("waiting for " + running);
}

bool worker::report_fatal(const advice& what) {
    const bool is_first = lifecycle_.on_error(to_int(what.code), clock::now());
    if (is_first)
        say_.error(what.problem, what.remedy);
    carry_out();
    return is_first;
}

std::string worker::running_tasks() const {
    return options_.runs_commands() ? describe_tasks(scheduler_.running_ids()) : "";
}

// --- what the lifecycle decides

void worker::carry_out() {
    while (const auto next = lifecycle_.next_event())
        execute(*next);
    driver_.execute_actions();
    watch_lifecycle();
}

void worker::watch_lifecycle() {
    alarm_.ring_by(lifecycle_.deadline(), [this] {
        watchdog_.on_stdout_written(out_.written());
        lifecycle_.on_deadline({out_.written(), out_.pending()}, clock::now());
        carry_out();
    });
    if (lifecycle_.is_over())
        changed_.now();
}

void worker::execute(const scheduling::lifecycle_event& what) {
    using said = scheduling::lifecycle_event_kind;
    switch (what.kind) {
    case said::ask_if_empty:
        return asio::co_spawn(strand_, look_for_tasks(), escalate);
    case said::abort_start:
        abort_start_.emit(asio::cancellation_type::terminal);
        return over_.close();
    case said::die:
        driver_.kill();
        say_.line().erase();
        ::_exit(exit_by_signal(what.signal));
    case said::draining:
        return monitor_.on_draining();
    case said::time_over:
        if (lifecycle_.is(phase::starting)) {
            return say_.error(
                std::format("--max-time expired before the worker could take tasks from {}",
                            context_.hosts),
                "check that the broker is available, or raise --max-time");
        }
        [[fallthrough]];
    default:
        return monitor_.say(describe(
            what, options_, over_.latest_host().empty() ? context_.hosts : over_.latest_host()));
    }
}

asio::awaitable<void> worker::look_for_tasks() {
    const empty_check::finding found = co_await empty_check_.check();
    if (found.refusal)
        fail(*found.refusal);
    lifecycle_.on_answer(found.is_empty, clock::now());
    carry_out();
}

} // namespace taskwire::tools::worker

#include <commands/worker/worker.hpp>

#include <commands/worker/options/scheduling_options.hpp>
#include <commands/worker/report/event_json.hpp>
#include <common/console/journal.hpp>
#include <common/io/escalate.hpp>
#include <common/process/descendants.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>

namespace taskwire::tools::worker {

namespace {

strand make_strand(asio::io_context& io) {
    return asio::make_strand(asio::any_io_executor(io.get_executor()));
}

stop_limits make_stop_limits(const worker_options& options) {
    return {.max_time = options.time_max,
            .drain_timeout = options.drain_timeout,
            .kill_after = options.kill_after};
}

/// The watchdog's thread cannot use the reporter, which belongs to the event loop.
std::function<std::string()> make_watchdog_message(const worker_options& options, reporter& say) {
    return [is_json = options.logs_json, prefix = (say.line().enabled() ? "\n" : "") + say.tool()] {
        constexpr std::string_view problem =
            "the worker did not stop in time; killing its commands and exiting";
        constexpr std::string_view remedy =
            "this is a bug, please report it; the broker redelivers the unfinished tasks";
        return with_journal_priority(
            "error", is_json ? message_json("error", problem, remedy)
                             : std::format("{}: {}\n  {}\n", prefix, problem, remedy));
    };
}

} // namespace

worker::worker(asio::io_context& io, const worker_options& options, const connect_options& to,
               reporter& say, std::shared_ptr<descendants> family)
    : io_(io),
      options_(options),
      say_(say),
      family_(std::move(family)),
      context_(make_advice_context(say.tool(), to, options.queues.front().name)),
      strand_(make_strand(io)),
      watch_(strand_, say, context_, options.shared.reconnect.value_or(reconnect_choice{})),
      out_(strand_, STDOUT_FILENO),
      scheduler_(make_scheduler_options(options)),
      over_(strand_, to, options, scheduler_, say),
      counter_(over_),
      queues_(make_queues()),
      lifecycle_(scheduler_, make_lifecycle_options(options), clock::now()),
      signals_(strand_),
      watchdog_(make_stop_limits(options), make_watchdog_message(options, say)),
      driver_(scheduler_,
              {strand_, options, say, out_, family_, watchdog_,
               [this](const scheduling::task_event& what) { on_event(what); }},
              over_, ids_, queues_, make_handlers()),
      parts_{strand_, options, say, over_, watch_, counter_, queues_, driver_, scheduler_},
      services_(strand_),
      supervisor_(parts_, [this](const advice& why) { fail(why); }),
      sampler_(parts_),
      monitor_(parts_, sampler_, limits_),
      empty_check_(parts_),
      roll_calls_(parts_),
      changed_(strand_),
      alarm_(strand_) {
    for (const work_queue& each : queues_)
        pauses_.emplace_back(parts_, supervisor_, each.number);
    for (scheduling::permit_pool& each : scheduler_.permit_pools())
        limits_.emplace_back(parts_, each, [this](const advice& why) { fail(why); });
    over_.on_channel_shortage(std::bind_front(&worker::on_channel_shortage, this));
    out_.on_failure([this](std::error_code why) { on_output_failure(why); });
    // If stdout and stderr go to the same terminal or journal, keep their lines apart. The journal
    // reads a message's priority only at the start of a line.
    if ((say_.line().enabled() && ::isatty(STDOUT_FILENO) == 1) || is_journal(STDOUT_FILENO))
        say_.line().share_terminal_with(out_);
}

int worker::run() {
    signals_.start([this](int number) {
        lifecycle_.on_signal(number, exit_by_signal(number), clock::now());
        carry_out();
    });
    watchdog_.start();
    const auto on_end = [this](const std::exception_ptr& fault) {
        signals_.stop();
        alarm_.stop();
        driver_.stop_timers();
        services_.stop();
        std::ranges::for_each(limits_, &shared_limit::close);
        monitor_.close();
        over_.close();
        family_->stop();
        say_.line().detach();
        escalate(fault);
    };
    asio::co_spawn(strand_, work(), asio::bind_cancellation_slot(abort_start_.slot(), on_end));
    io_.run();
    const auto has_lost_tasks = [](const work_queue& each) {
        return each.retries.has_lost_tasks();
    };
    if (empty_check_.has_lost_tasks() || std::ranges::any_of(queues_, has_lost_tasks))
        lifecycle_.on_vanished();
    if (const auto status = supervisor_.lost_queue_status())
        lifecycle_.on_queue_lost(to_int(*status));
    return lifecycle_.exit_status();
}

client_options worker::make_client_options() {
    client_options result;
    result.recovery.reconnect_for = options_.shared.reconnect.value_or(reconnect_choice{}).at_most;
    result.on_event = [this](const any_client_event& event) { on_connection_event(event); };
    return result;
}

work_queues worker::make_queues() {
    work_queues result;
    for (std::size_t each = 0; each < options_.queues.size(); ++each)
        result.emplace_back(each, options_, over_, counter_, watch_, ids_, say_,
                            [this](const advice& why) { fail(why); });
    return result;
}

asio::awaitable<void> worker::work() {
    watch_lifecycle();
    std::optional<error> failure;
    try {
        co_await open();
    } catch (const error& fault) {
        failure.emplace(fault);
    } catch (const std::system_error&) {
        if (!lifecycle_.is_stopped())
            throw;
    }
    if (lifecycle_.is_stopped()) {
        // The stop has cancelled this coroutine, so it cannot await anything more. No task has
        // started, so there is nothing to wait for.
        lifecycle_.on_closing();
        co_return;
    }
    if (failure)
        fail(advise(*failure, context_));
    const bool works = !lifecycle_.has_error();
    if (works) {
        start_work();
        co_await await_settled();
        std::function<bool()> is_hurried = [this] { return !lifecycle_.awaits_children(); };
        co_await driver_.close_runner(std::move(is_hurried));
        co_await await_reader();
    }
    co_await close();
    if (works)
        monitor_.summarize(out_.written());
}

asio::awaitable<void> worker::open() {
    co_await over_.open_client(purpose::main, make_client_options());
    watch_.on_opened();
    over_.main().wait_closed([this](const close_reason& why) {
        watch_.on_ended();
        on_connection_ended(why);
    });
    for (std::size_t each = 0; each < queues_.size() && !lifecycle_.has_error(); ++each) {
        context_ = queues_[each].context; // an error from open() then names this queue
        co_await supervisor_.open(each);
    }
    if (lifecycle_.has_error())
        co_return;
    if (!options_.next_queue.empty())
        co_await open_next_queue();
    if (lifecycle_.has_error())
        co_return;
    co_await over_.control().disconnect();
    for (shared_limit& each : limits_)
        if (!lifecycle_.has_error())
            co_await each.prepare();
    if (lifecycle_.has_error())
        co_return;
    // The services open their channels before the first task. Exceeding a channel limit makes the
    // broker close the connection, which interrupts no task at this point.
    if (!options_.skips_roll_call && !options_.shared.must_exist) {
        const std::string id = ids_.next();
        co_await roll_calls_.join(services_, pauses_, monitor_, id);
    }
    for (pause_watch& each : pauses_)
        if (!each.is_fresh())
            co_await each.check();
    for (shared_limit& each : limits_)
        co_await each.check_permission();
    if (lifecycle_.has_error())
        co_return;
    // Without roll calls, no service keeps a channel open. The counter's channel then tests whether
    // the consumers leave a channel free for publishing copies.
    if (monitor_.shows_counts() || (roll_calls_.size() == 0 && scheduler_.channel_count() > 1))
        co_await counter_.prepare();
    // If channels are short, the services have fallen back on the control channel. Close that
    // channel again before the consumers open theirs.
    if (over_.is_short_of_channels())
        co_await over_.control().disconnect();
    // With several queues, the consumers open later, so that one unavailable queue does not hold up
    // the others.
    if (queues_.size() == 1) {
        std::function<asio::awaitable<void>()> step = [this] { return driver_.open_consumers(); };
        co_await watch_.repeat_until_done(std::move(step), queues_.front().name);
    }
    if (!monitor_.shows_counts())
        counter_.release();
    over_.control().expect_side_channels();
}

asio::awaitable<void> worker::open_next_queue() {
    const std::string& name = options_.next_queue;
    const advice_context usual =
        std::exchange(context_, make_advice_context(say_.tool(), over_.control().broker(), name));
    const bool exists = co_await queues_.front().results.ensure_next_queue();
    context_ = usual; // skipped after an exception, so that the advice names the --then queue
    if (!exists)
        fail({std::format("queue '{}' of --then does not exist", name),
              "remove --must-exist to have it created", exit_code::configuration});
}

void worker::start_work() {
    say_.detail(std::format("working on {} at {}", names_of(queues_), over_.latest_host()));
    driver_.start();
    monitor_.on_working();
    services_.start(monitor_);
    services_.start(supervisor_);
    for (shared_limit& each : limits_)
        services_.start(each);
    if (monitor_.shows_counts())
        services_.start(sampler_);
    if (options_.exit_when_empty)
        services_.start(empty_check_);
    for (work_queue& each : queues_) {
        services_.start(pauses_[each.number]);
        services_.start(each.retries);
    }
    lifecycle_.on_working(clock::now());
    watch_lifecycle();
}

/// Waits until no task is left, and the broker has received all acknowledgements. Collecting the
/// receipts can itself fetch another task, so a second round settles that task.
asio::awaitable<void> worker::await_settled() {
    bool is_sure = true;
    for (int round = 0; round < 2 && is_sure; ++round) {
        while (!lifecycle_.is_over())
            co_await changed_.wait();
        if (lifecycle_.is_broker_silent())
            is_sure = !driver_.receipts().is_any_due();
        else
            is_sure = co_await driver_.collect_receipts();
    }
    if (!is_sure)
        fail({"the broker has not confirmed the last acknowledgements",
              "their tasks are done, but may run again", exit_code::temporary});
}

asio::awaitable<void> worker::await_reader() {
    bool is_written = false;
    out_.when_written([this, &is_written] {
        is_written = true;
        changed_.now();
    });
    while (!is_written && lifecycle_.awaits_reader())
        co_await changed_.wait();
}

/// Shuts down cleanly, so that the acknowledgements reach the broker and the leases are deleted.
asio::awaitable<void> worker::close() {
    lifecycle_.on_closing();
    out_.close();
    monitor_.on_closing();
    for (shared_limit& each : limits_)
        if (!lifecycle_.is_hurried())
            co_await each.await_last_start();
    services_.stop();
    // Close a silent connection now, so that the requests below do not wait long for an answer.
    if (lifecycle_.is_broker_silent())
        over_.main().close(asio::detached);
    co_await driver_.close();
    for (work_queue& each : queues_)
        if (watch_.is_connected() && !lifecycle_.is_hurried())
            co_await each.retries.check(); // a last check for lost retries
    co_await driver_.end_leases();
    co_await over_.control().disconnect();
    co_await over_.disconnect(purpose::main);
    say_.line().erase();
}

} // namespace taskwire::tools::worker

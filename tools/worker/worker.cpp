#include <worker/worker.hpp>

#include <io/escalate.hpp>
#include <process/descendants.hpp>
#include <worker/options/scheduling_options.hpp>
#include <worker/report/event_json.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <unistd.h>

namespace taskwire::tools::worker {

namespace {

strand make_strand(asio::io_context& io) {
    return asio::make_strand(asio::any_io_executor(io.get_executor()));
}

connect_options make_carrier_options(connect_options to, reporter& say) {
    to.on_blocked = [&say](bool blocked, std::string_view reason) {
        say.warning(describe_blocked(blocked, reason));
    };
    return to;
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
        return is_json ? message_json("error", problem, remedy)
                       : fmt::format("{}: {}\n  {}\n", prefix, problem, remedy);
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
      how_(make_client_options(to)),
      out_(strand_, STDOUT_FILENO),
      carrier_(strand_, make_carrier_options(to, say)),
      spare_carrier_(strand_, to),
      queues_(make_queues()),
      scheduler_(make_scheduler_options(options)),
      lifecycle_(scheduler_, make_lifecycle_options(options), clock::now()),
      signals_(strand_),
      watchdog_(make_stop_limits(options), make_watchdog_message(options, say)),
      driver_(scheduler_,
              {strand_, options, say, out_, family_, watchdog_,
               [this](const scheduling::task_event& what) { on_event(what); }},
              {client_, carrier_}, ids_, queues_, make_handlers()),
      supervisor_(strand_, options, {client_, carrier_}, queues_, driver_, watch_, say,
                  [this](const advice& why) { fail(why); }),
      monitor_(strand_, options, say, driver_, watch_, carrier_),
      pauses_(strand_, driver_, carrier_, say),
      responder_(strand_, driver_, carrier_, watch_, pauses_, monitor_, say),
      probe_(strand_, queues_, driver_, carrier_, watch_, say),
      changed_(strand_),
      alarm_(strand_) {
    out_.on_failure([this](std::error_code why) { on_output_failure(why); });
    if (say_.line().enabled() && ::isatty(STDOUT_FILENO) == 1)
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
        supervisor_.stop();
        monitor_.stop();
        pauses_.stop();
        responder_.stop();
        carrier_.close();
        spare_carrier_.close();
        family_->stop();
        say_.line().detach();
        escalate(fault);
    };
    asio::co_spawn(strand_, work(), asio::bind_cancellation_slot(abort_start_.slot(), on_end));
    io_.run();
    if (probe_.has_lost_tasks())
        lifecycle_.on_vanished();
    if (const auto status = supervisor_.lost_queue_status())
        lifecycle_.on_queue_lost(to_int(*status));
    return lifecycle_.exit_status();
}

client_options worker::make_client_options(const connect_options& to) {
    client_options result;
    result.connect = to;
    result.recovery.reconnect_for = options_.shared.reconnect.value_or(reconnect_choice{}).at_most;
    result.on_event = [this](const any_client_event& event) { on_connection_event(event); };
    return result;
}

work_queues worker::make_queues() {
    work_queues result;
    for (const queue_choice& each : options_.queues)
        result.emplace_back(each, options_, carrier_, spare_carrier_, ids_, say_,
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
    if (lifecycle_.is_stopped()) { // the coroutine can await nothing more, and no task has begun
        lifecycle_.on_closing();
        if (client_)
            client_.close(asio::detached);
        co_return;
    }
    if (failure)
        fail(advise(*failure, context_));
    const bool works = !lifecycle_.has_error();
    if (works) {
        start_work();
        while (!lifecycle_.is_over())
            co_await changed_.wait();
        std::function<bool()> is_hurried = [this] { return !lifecycle_.awaits_children(); };
        co_await driver_.close_runner(std::move(is_hurried));
        co_await await_reader();
    }
    co_await close();
    if (works)
        monitor_.summarize(out_.written());
}

asio::awaitable<void> worker::open() {
    client_ = co_await client::open(strand_, how_);
    watch_.on_opened();
    client_.wait_closed([this](const close_reason& why) {
        watch_.on_ended();
        on_connection_ended(why);
    });
    for (std::size_t each = 0; each < queues_.size() && !lifecycle_.has_error(); ++each) {
        context_ = queues_[each].context; // for the advice, if this throws
        co_await supervisor_.open(each);
    }
    if (lifecycle_.has_error())
        co_return;
    for (std::size_t each = 0; each < queues_.size(); ++each)
        co_await pauses_.check(each);
    if (options_.runs_commands())
        co_await queues_.front().copies.check_permission();
    if (!options_.next_queue.empty())
        co_await open_next_queue();
    co_await carrier_.rest(); // at a limit, the consumers need its channel more
    if (!lifecycle_.has_error() && queues_.size() == 1) { // of several, none may hold up the start
        std::function<asio::awaitable<void>()> step = [this] { return driver_.open_consumers(); };
        co_await watch_.repeat_until_done(std::move(step), queues_.front().name);
    }
    if (!lifecycle_.has_error() && !options_.skips_roll_call && !options_.shared.must_exist)
        co_await responder_.start();
}

asio::awaitable<void> worker::open_next_queue() {
    const std::string& name = options_.next_queue;
    const advice_context usual =
        std::exchange(context_, make_advice_context(say_.tool(), carrier_.broker(), name));
    const bool exists = co_await queues_.front().results.ensure_next_queue();
    context_ = usual; // unless that has thrown
    if (!exists)
        fail({fmt::format("queue '{}' of --then does not exist", name),
              "remove --must-exist to have it created", exit_code::configuration});
}

void worker::start_work() {
    say_.detail(fmt::format("working on {} at {}", names_of(queues_), context_.hosts));
    driver_.start();
    monitor_.on_working();
    asio::co_spawn(strand_, probe_.watch_rungs(), escalate);
    asio::co_spawn(strand_, pauses_.await_resumes(), escalate);
    lifecycle_.on_working(clock::now());
    watch_lifecycle();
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

/// In order: the acknowledgements reach the broker, and the leases are deleted.
asio::awaitable<void> worker::close() {
    lifecycle_.on_closing();
    out_.close();
    monitor_.on_closing();
    probe_.stop();
    pauses_.stop();
    responder_.stop();
    supervisor_.stop();
    if (lifecycle_.is_broker_silent())
        client_.close(asio::detached); // soon ends what waits for an answer
    co_await driver_.close();
    if (watch_.is_connected() && !lifecycle_.is_hurried())
        co_await probe_.check_rungs(); // for the last time
    co_await driver_.end_leases();
    co_await carrier_.rest();
    if (client_) {
        std::error_code lost; // fail() has told
        co_await client_.close(asio::redirect_error(asio::use_awaitable, lost));
    }
    say_.line().erase();
}

} // namespace taskwire::tools::worker

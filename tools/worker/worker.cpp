#include <worker/worker.hpp>

#include <console/terminal.hpp>
#include <io/escalate.hpp>
#include <process/descendants.hpp>
#include <worker/event_json.hpp>
#include <worker/queue_setup.hpp>
#include <worker/supply_options.hpp>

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
      printed_(strand_, out_, say.line()),
      carrier_(strand_, make_carrier_options(to, say)),
      queues_(make_queues()),
      desk_(make_desk_options(options)),
      shift_(desk_, make_shift_options(options), clock::now()),
      signals_(strand_),
      watchdog_(make_stop_limits(options), make_watchdog_message(options, say)),
      crew_(strand_, desk_,
            run_tools{options, say, out_, printed_, family_, watchdog_,
                      [this](const scheduling::task_event& what) { on_event(what); },
                      examine_terminal(STDOUT_FILENO, options.shared.color),
                      examine_terminal(STDERR_FILENO, options.shared.color)},
            carrier_, ids_, queues_, make_handlers()),
      lookout_(strand_, options, say, crew_, watch_, carrier_),
      census_(strand_, queues_, crew_, carrier_, watch_, say),
      changed_(strand_),
      alarm_(strand_) {
    out_.on_failure([this](std::error_code why) { on_output_failure(why); });
    if (say_.line().enabled() && ::isatty(STDOUT_FILENO) == 1)
        say_.line().share_terminal_with(out_);
}

int worker::run() {
    signals_.start([this](int number) {
        shift_.on_signal(number, exit_by_signal(number), clock::now());
        carry_out();
    });
    watchdog_.start();
    const auto on_end = [this](const std::exception_ptr& fault) {
        signals_.stop();
        alarm_.stop();
        lookout_.stop();
        carrier_.close();
        family_->stop();
        say_.line().detach();
        escalate(fault);
    };
    asio::co_spawn(strand_, work(), asio::bind_cancellation_slot(abort_start_.slot(), on_end));
    io_.run();
    if (census_.has_lost_tasks())
        shift_.on_vanished();
    return shift_.exit_status();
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
        result.emplace_back(each, options_, carrier_, ids_, say_,
                            [this](const advice& why) { fail(why); });
    return result;
}

asio::awaitable<void> worker::work() {
    watch_shift();
    std::optional<error> failure;
    try {
        co_await open();
    } catch (const error& fault) {
        failure.emplace(fault);
    } catch (const std::system_error&) {
        if (!shift_.is_stopped())
            throw;
    }
    if (shift_.is_stopped()) { // the coroutine can await nothing more, and no task has begun
        shift_.on_closing();
        if (client_)
            client_.close(asio::detached);
        co_return;
    }
    if (failure)
        fail(advise(*failure, context_));
    const bool works = !shift_.has_fault();
    if (works) {
        start_work();
        while (!shift_.is_over())
            co_await changed_.wait();
        co_await await_reader();
    }
    co_await close();
    if (works)
        lookout_.summarize(out_.written());
}

asio::awaitable<void> worker::open() {
    client_ = co_await client::open(strand_, how_);
    watch_.on_opened();
    client_.wait_closed([this](const close_reason& why) {
        watch_.on_ended();
        on_connection_ended(why);
    });
    using step = std::function<asio::awaitable<void>()>;
    for (std::size_t each = 0; each < queues_.size() && !shift_.has_fault(); ++each) {
        context_ = queues_[each].context; // for the advice, if this throws
        step set_up_queue = [this, each] { return prepare(queues_[each]); };
        co_await watch_.repeat_until_done(std::move(set_up_queue), queues_[each].name);
    }
    if (!shift_.has_fault() && !options_.command.empty())
        co_await queues_.front().copies.check_permission();
    for (std::size_t each = 0; each < queues_.size() && !shift_.has_fault(); ++each) {
        context_ = queues_[each].context;
        step consume = [this, each] { return crew_.open(client_, each); };
        co_await watch_.repeat_until_done(std::move(consume), queues_[each].name);
    }
}

asio::awaitable<void> worker::prepare(const work_queue& queue) {
    const std::optional<advice> flaw = co_await set_up(client_, queue, options_, say_);
    if (flaw)
        fail(*flaw);
}

void worker::start_work() {
    say_.detail(fmt::format("working on {} at {}", names_of(queues_), context_.hosts));
    crew_.start();
    lookout_.on_working();
    asio::co_spawn(strand_, census_.watch_rungs(), escalate);
    shift_.on_working(clock::now());
    watch_shift();
}

asio::awaitable<void> worker::await_reader() {
    bool is_written = false;
    out_.when_written([this, &is_written] {
        is_written = true;
        changed_.now();
    });
    while (!is_written && shift_.awaits_reader())
        co_await changed_.wait();
}

/// In order: the acknowledgements reach the broker, and the leases are deleted.
asio::awaitable<void> worker::close() {
    shift_.on_closing();
    out_.close();
    lookout_.on_closing();
    census_.stop();
    if (shift_.is_broker_silent())
        client_.close(asio::detached); // soon ends what waits for an answer
    co_await crew_.close();
    if (watch_.is_connected() && !shift_.is_hurried())
        co_await census_.check_rungs(); // for the last time
    co_await crew_.end_leases();
    co_await carrier_.rest();
    if (client_) {
        std::error_code lost; // fail() has told
        co_await client_.close(asio::redirect_error(asio::use_awaitable, lost));
    }
    say_.line().erase();
}

} // namespace taskwire::tools::worker

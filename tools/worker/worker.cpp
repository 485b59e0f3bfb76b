#include <worker/worker.hpp>

#include <broker/queue_plan.hpp>
#include <broker/queues.hpp>
#include <console/terminal.hpp>
#include <io/escalate.hpp>
#include <process/descendants.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <unistd.h>

#include <algorithm>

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
      crew_(strand_,
            run_tools{options, say, out_, printed_, family_,
                      [this](const desk::task_event& what) { on_event(what); },
                      examine_terminal(STDOUT_FILENO, options.shared.color),
                      examine_terminal(STDERR_FILENO, options.shared.color)},
            carrier_, ids_, queues_, make_handlers()),
      lookout_(strand_, options, say, crew_, watch_, carrier_),
      idle_(strand_, options.exit_when_empty, options.exit_when_idle,
            {[this] {
                 return tasks().is_idle() && !(options_.exit_when_idle && tasks().is_throttled());
             },
             [this] { return tasks().activity(); }, [this] { return is_all_empty(); }}),
      changed_(strand_),
      time_over_(strand_),
      drain_over_(strand_),
      settle_over_(strand_),
      next_check_(strand_),
      signals_(strand_),
      status_(options.has_goal()) {
    out_.on_failure([this](std::error_code why) { on_output_failure(why); });
    if (say_.line().enabled() && ::isatty(STDOUT_FILENO) == 1)
        out_.before_write([this] { say_.line().erase(); });
}

int worker::run() {
    signals_.start([this](int number) { on_signal(number); });
    const auto on_end = [this](const std::exception_ptr& fault) {
        signals_.stop();
        lookout_.stop();
        carrier_.close();
        family_->stop();
        say_.line().detach();
        escalate(fault);
    };
    asio::co_spawn(strand_, work(), asio::bind_cancellation_slot(stop_starting_.slot(), on_end));
    io_.run();
    for (const work_queue& each : queues_)
        if (each.waiting.lost() > 0)
            status_.on_vanished();
    return status_.value(tasks());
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

/// "'mails', 'thumbs'"
std::string worker::queue_names() const {
    std::string result;
    for (const work_queue& each : queues_)
        result += fmt::format("{}'{}'", result.empty() ? "" : ", ", each.name);
    return result;
}

asio::awaitable<void> worker::work() {
    if (options_.time_max)
        call_after(time_over_, *options_.time_max, &worker::on_time_over);
    std::optional<error> failure;
    try {
        co_await open();
    } catch (const error& fault) {
        failure.emplace(fault);
    } catch (const std::system_error&) {
        if (!stopped_at_)
            throw;
        // Interrupted by a stop: the coroutine can await nothing more, and no task has begun.
        state_ = state::closing;
    }
    if (failure && !stopped_at_)
        fail(advise(*failure, context_));
    if (state_ == state::closing || stopped_at_) {
        state_ = state::closing;
        if (client_)
            client_.close(asio::detached);
        co_return;
    }
    if (!failure && !status_.has_fault()) {
        start_intakes();
        while (!tasks().is_at_end() && !is_silent_)
            co_await changed_.wait();
    }
    const bool has_worked = state_ == state::working;
    co_await finish();
    if (has_worked)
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
    for (std::size_t each = 0; each < queues_.size() && !status_.has_fault(); ++each) {
        context_ = queues_[each].context; // for the advice, if this throws
        step prepare = [this, each] { return prepare_queue(queues_[each]); };
        co_await watch_.repeat_until_done(std::move(prepare), queues_[each].name);
    }
    if (!status_.has_fault() && !options_.command.empty())
        co_await queues_.front().copies.check_permission();
    for (std::size_t each = 0; each < queues_.size() && !status_.has_fault(); ++each) {
        context_ = queues_[each].context;
        step consume = [this, each] { return crew_.open(client_, each); };
        co_await watch_.repeat_until_done(std::move(consume), queues_[each].name);
    }
}

asio::awaitable<void> worker::prepare_queue(const work_queue& queue) {
    const bool is_there = co_await may_exist(client_, queue.name);
    if (is_there) {
        co_await refuse_stream(queue);
        co_await check_failed_queue(queue);
    } else if (options_.shared.must_exist) {
        fail(to_int(exit_code::configuration), fmt::format("queue '{}' does not exist", queue.name),
             "leave out --must-exist to have it created");
    } else {
        co_await create_failed_queue(client_, queue.failed);
        co_await create_work_queue(client_, queue.name, options_.shared.type, queue.failed);
        say_.info(fmt::format("created queue '{}', and '{}' for tasks that fail", queue.name,
                              queue.failed));
    }
    const std::vector<binding> bindings = bindings_of(options_.shared);
    if (!status_.has_fault())
        co_await bind_queue(client_, queue.name, bindings);
}

asio::awaitable<void> worker::check_failed_queue(const work_queue& queue) {
    if (!options_.shared.must_exist || options_.command.empty())
        co_return;
    const bool is_there = co_await may_exist(client_, queue.failed);
    if (!is_there) {
        fail(to_int(exit_code::configuration),
             fmt::format("queue '{}', for tasks that fail, does not exist", queue.failed),
             "leave out --must-exist to have it created, or name one with --failed-queue");
    }
}

asio::awaitable<void> worker::refuse_stream(const work_queue& queue) {
    const auto is_log = co_await is_stream(client_, queue.name);
    if (is_log.value_or(false))
        fail(to_int(exit_code::configuration),
             fmt::format("'{}' is a stream, which gives every task to every worker and keeps it",
                         queue.name),
             "tasks need a quorum or a classic queue");
}

void worker::start_intakes() {
    state_ = state::working;
    say_.detail(fmt::format("working on {} at {}", queue_names(), context_.hosts));
    crew_.start();
    asio::co_spawn(strand_, watch_idle(), escalate);
    lookout_.on_working();
    asio::co_spawn(strand_, watch_rungs(), escalate);
}

asio::awaitable<void> worker::watch_idle() {
    const std::string why = co_await idle_.run();
    if (!why.empty()) {
        say_.detail(why);
        status_.on_end_reached();
        drain(true);
    }
}

asio::awaitable<void> worker::watch_rungs() {
    while (state_ == state::working) {
        auto first = clock::time_point::max();
        for (const work_queue& each : queues_)
            first = std::min(first, each.waiting.next_check(clock::now()));
        next_check_.expires_at(first);
        std::error_code stopped;
        co_await next_check_.async_wait(asio::redirect_error(asio::use_awaitable, stopped));
        if (stopped || !watch_.is_connected())
            continue;
        co_await check_rungs();
    }
}

asio::awaitable<void> worker::check_rungs() {
    for (work_queue& each : queues_) {
        try {
            co_await each.waiting.check(carrier_);
        } catch (const error& refusal) {
            say_.detail(fmt::format("cannot look at the tasks that wait: {}", refusal.what()));
        }
    }
}

} // namespace taskwire::tools::worker

#include <worker/intake/queue_supervisor.hpp>

#include <broker/queue_stats.hpp>
#include <broker/queues.hpp>
#include <io/escalate.hpp>
#include <worker/intake/queue_setup.hpp>

#include <asio/co_spawn.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace taskwire::tools::worker {

namespace {

using scheduling::scheduler;

/// A queue that has worked for this long is tried again after the shortest pause.
constexpr std::chrono::minutes healthy_time{1};

bool is_deleted(const error& fault) {
    return fault.code() == reply_code::not_found && !is_away(fault);
}

advice advise_on_loss(const work_queue& queue, const error& fault) {
    if (!is_deleted(fault))
        return advise(fault, queue.context);
    return {fmt::format("queue '{}' was deleted", queue.name),
            "restart the worker to have it created again", exit_code::configuration};
}

} // namespace

queue_supervisor::queue_supervisor(const strand& executor, const worker_options& options,
                                   fetcher::connections over, work_queues& queues, driver& tasks,
                                   connection_watch& connection, reporter& log,
                                   std::function<void(const advice&)> on_fatal)
    : strand_(executor),
      options_(options),
      over_(over),
      queues_(queues),
      driver_(tasks),
      connection_(connection),
      log_(log),
      on_fatal_(std::move(on_fatal)) {
    while (states_.size() < queues.size())
        states_.push_back({wake_up(executor)});
}

// --- at the start

asio::awaitable<void> queue_supervisor::open(std::size_t queue) {
    std::function<asio::awaitable<void>()> step = [this, queue] { return try_open(queue); };
    if (queues_.size() == 1)
        co_await connection_.repeat_until_done(std::move(step), queues_[queue].name);
    else
        co_await connection_.await_answer(std::move(step), queues_[queue].name);
}

asio::awaitable<void> queue_supervisor::try_open(std::size_t queue) {
    try {
        const std::optional<advice> flaw = co_await prepare(queue);
        if (flaw)
            on_fatal_(*flaw);
    } catch (const error& fault) {
        if (queues_.size() == 1 || !is_away(fault))
            throw;
        on_failed(queue, fault);
    }
}

/// Returns why the queue cannot be used, if so.
asio::awaitable<std::optional<advice>> queue_supervisor::prepare(std::size_t queue) {
    std::optional<scheduling::queue_traits>& traits = states_[queue].traits;
    if (!traits) {
        const setup_result result = co_await set_up(over_.tasks, queues_[queue], options_, log_);
        if (const auto* flaw = std::get_if<advice>(&result))
            co_return *flaw;
        traits = std::get<scheduling::queue_traits>(result);
    }
    driver_.call(&scheduler::open_queue, queue, *traits);
    co_return std::nullopt;
}

// --- trouble

void queue_supervisor::on_unavailable(std::size_t queue, const error& refusal) {
    if (queues_.size() > 1)
        on_failed(queue, refusal);
    else if (!connection_.may_await_queue(refusal, queues_[queue].name))
        on_fatal_(advise(refusal, queues_[queue].context));
}

/// A quorum queue refuses basic.get if it has a single active consumer. A user without the
/// configure permission learns of that only now. A worker with one queue also falls back on its
/// consumer if it may not poll, and leaves other errors for that consumer to report.
void queue_supervisor::on_fetch_failed(std::size_t queue, const error& fault) {
    const bool is_only_queue = queues_.size() == 1;
    const bool needs_consumer = fault.code() == reply_code::resource_locked ||
                                (is_only_queue && fault.code() == reply_code::access_refused);
    if (auto& traits = states_[queue].traits; needs_consumer && traits) {
        traits->has_single_active_consumer = true;
        driver_.call(&scheduler::open_queue, queue, *traits);
    } else if (!is_only_queue || !is_away(fault)) {
        on_failed(queue, fault);
    }
}

void queue_supervisor::on_failed(std::size_t queue, const error& fault) {
    const bool was_draining = driver_.tasks().is_draining();
    driver_.call(is_deleted(fault) ? &scheduler::on_queue_deleted : &scheduler::close_queue, queue);
    if (was_draining || is_stopped_)
        return;
    if (queues_.size() == 1)
        return on_fatal_(advise_on_loss(queues_[queue], fault));
    note(queue, fault);
    if (!std::exchange(states_[queue].is_reopening, true))
        asio::co_spawn(strand_, reopen(queue), escalate);
}

/// An unavailable queue is lost only when --reconnect has run out.
void queue_supervisor::note(std::size_t queue, const error& fault) {
    if (!is_away(fault))
        states_[queue].traits.reset(); // it may come back as another queue
    if (!is_away(fault) || !connection_.may_await_queue(fault, queues_[queue].name))
        lose(queue, advise_on_loss(queues_[queue], fault));
}

void queue_supervisor::lose(std::size_t queue, advice reason) {
    std::optional<advice>& loss = queues_[queue].loss;
    if (loss && loss->problem == reason.problem)
        return;
    loss = std::move(reason);
    if (std::ranges::all_of(queues_, [](const work_queue& each) { return each.loss.has_value(); }))
        return on_fatal_(*loss);
    log_.error(loss->problem, fmt::format("the worker continues with its other queues, and resumes "
                                          "'{}' when it can be read again",
                                          queues_[queue].name));
}

asio::awaitable<void> queue_supervisor::reopen(std::size_t queue) {
    queue_state& state = states_[queue];
    if (std::chrono::steady_clock::now() > state.failed_at + healthy_time)
        state.pause.reset();
    for (bool is_open = false; !is_open && !is_stopped_;) {
        state.failed_at = std::chrono::steady_clock::now();
        co_await state.stopped.wait_for(state.pause.next());
        if (!is_stopped_ && !driver_.tasks().is_draining() && connection_.is_connected())
            is_open = co_await is_back(queue);
    }
    state.is_reopening = false;
}

/// If so, it reopens the queue. It never creates a queue that somebody has deleted.
asio::awaitable<bool> queue_supervisor::is_back(std::size_t queue) {
    work_queue& of = queues_[queue];
    try {
        co_await require_leader(over_.control, of.name);
        if (is_stopped_)
            co_return false;
        std::optional<advice> flaw = co_await prepare(queue);
        if (flaw) {
            lose(queue, *std::move(flaw));
            co_return false;
        }
    } catch (const error& fault) {
        if (!is_stopped_ && (is_away(fault) || is_channel_error(fault)))
            note(queue, fault);
        co_return false;
    }
    if (std::exchange(of.loss, std::nullopt) && !connection_.awaits_queue(of.name))
        log_.info(fmt::format("queue '{}' is back", of.name));
    connection_.on_queue_back(of.name);
    co_return true;
}

void queue_supervisor::stop() {
    is_stopped_ = true;
    for (queue_state& each : states_)
        each.stopped.now();
}

std::optional<exit_code> queue_supervisor::lost_queue_status() const {
    for (const work_queue& each : queues_)
        if (each.loss)
            return each.loss->code;
    return std::nullopt;
}

} // namespace taskwire::tools::worker

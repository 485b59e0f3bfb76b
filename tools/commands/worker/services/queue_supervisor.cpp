#include <commands/worker/services/queue_supervisor.hpp>

#include <commands/worker/intake/queue_setup.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::worker {

namespace {

using scheduling::scheduler;

/// A queue's backoff is reset if the queue has worked for this long before it fails again.
constexpr std::chrono::minutes healthy_time{1};

advice advise_on_loss(const work_queue& queue, const error& fault, const worker_options& options) {
    if (!is_missing(fault))
        return advise(fault, queue.context);
    return {std::format("queue '{}' was deleted", queue.name),
            options.creates_queues() ? "restart the worker to have it created again"
                                     : "create it again, and then restart the worker",
            exit_code::configuration};
}

} // namespace

queue_supervisor::queue_supervisor(const service_context& context,
                                   std::function<void(const advice&)> on_fatal)
    : service(context.executor),
      options_(context.options),
      pool_(context.pool),
      queues_(context.queues),
      driver_(context.intake),
      connection_(context.outages),
      log_(context.log),
      on_fatal_(std::move(on_fatal)),
      states_(queues_.size()) {}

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

/// Sets the queue up and opens it for the scheduler. Returns advice if the queue cannot be used.
asio::awaitable<std::optional<advice>> queue_supervisor::prepare(std::size_t queue) {
    queue_state& state = states_[queue];
    if (!state.is_set_up) {
        const setup_result result = co_await set_up(pool_, queues_[queue], options_, log_);
        if (const auto* flaw = std::get_if<advice>(&result))
            co_return *flaw;
        const auto& found = std::get<queue_inspection>(result);
        work_queue& entry = queues_[queue];
        entry.traits = found.traits;
        // Omit x-consumer-timeout for a classic queue, which would refuse it and does not need it.
        // Also omit it if the queue's type is uncertain and a refusal could close the connection.
        entry.keeps_timeout =
            (!entry.traits.is_complete || !found.obstacle.empty()) && pool_.may_overflow();
        if (entry.keeps_timeout || !entry.traits.may_be_quorum())
            entry.consumer_arguments = {};
        state.trait_obstacle = found.obstacle;
        state.is_set_up = true;
        if (depends_on_traits(options_))
            warn_of_unknown_traits(queue);
    }
    state.reopen_at = scheduling::never;
    driver_.call(&scheduler::open_queue, queue, queues_[queue].traits);
    co_return std::nullopt;
}

// --- traits

asio::awaitable<void> queue_supervisor::complete_traits(std::size_t queue) {
    work_queue& entry = queues_[queue];
    if (!entry.traits.is_complete && options_.fetches_on_demand() &&
        states_[queue].reopen_at == scheduling::never) {
        // The worker may stop fetching from the queue now, and only fetches keep a queue with
        // x-expires alive. So assume that the queue expires, which gives it a pinned consumer.
        entry.traits.expires = true;
        driver_.call(&scheduler::open_queue, queue, entry.traits);
    }
    if (entry.traits.is_complete || !states_[queue].trait_obstacle.empty() ||
        depends_on_traits(options_))
        co_return;
    try {
        const queue_inspection found = co_await inspect(pool_, entry, options_, true);
        entry.traits = found.traits;
        states_[queue].trait_obstacle = found.obstacle;
        if (!driver_.tasks().is_draining())
            driver_.call(&scheduler::open_queue, queue, entry.traits);
    } catch (const error& fault) {
        log_.detail(
            std::format("cannot read the properties of '{}': {}", entry.name, fault.what()));
    }
}

void queue_supervisor::warn_of_unknown_traits(std::size_t queue) {
    const std::string& obstacle = states_[queue].trait_obstacle;
    if (obstacle.empty() || queues_[queue].traits.is_complete)
        return;
    const bool fetches = options_.fetches_on_demand() || options_.batch_size;
    log_.warning_once(std::format(
        "cannot read the properties of queue '{}': {}; add --ordinary-queues if it is an ordinary "
        "queue; {}",
        queues_[queue].name, obstacle,
        fetches ? "if it has a single active consumer its tasks can overlap, and if it is "
                  "auto-delete or expires the broker can delete it; a worker with one queue and no "
                  "--batch, --poll or shared limit is safe for such a queue"
                : "in case it is auto-delete or expires, the worker keeps a consumer, which holds "
                  "the next task"));
}

// --- trouble

void queue_supervisor::on_unavailable(std::size_t queue, const error& refusal) {
    if (queues_.size() > 1)
        on_failed(queue, refusal);
    else if (!connection_.may_await_queue(refusal, queues_[queue].name))
        on_fatal_(advise(refusal, queues_[queue].context));
}

/// Switches the queue from fetching to a consumer in two cases. First, a quorum queue with a single
/// active consumer refuses basic.get; without the configure permission, the worker cannot find that
/// out earlier. Second, a worker with one queue may lack the permission to poll.
///
/// If the queue is unavailable and the worker does not fetch on demand, the error is ignored here,
/// because the queue's consumer reports it.
void queue_supervisor::on_fetch_failed(std::size_t queue, const error& fault) {
    const bool is_only_queue = queues_.size() == 1;
    const bool needs_consumer = fault.code() == reply_code::resource_locked ||
                                (is_only_queue && fault.code() == reply_code::access_refused);
    if (needs_consumer && states_[queue].is_set_up) {
        queues_[queue].traits.has_single_active_consumer = true;
        driver_.call(&scheduler::open_queue, queue, queues_[queue].traits);
    } else if (options_.fetches_on_demand() || !is_away(fault)) {
        on_failed(queue, fault);
    }
}

void queue_supervisor::on_failed(std::size_t queue, const error& fault) {
    const bool was_draining = driver_.tasks().is_draining();
    driver_.call(is_missing(fault) ? &scheduler::on_queue_deleted : &scheduler::close_queue, queue);
    if (was_draining || is_stopped())
        return;
    if (queues_.size() == 1 && !(options_.fetches_on_demand() && is_away(fault)))
        return on_fatal_(advise_on_loss(queues_[queue], fault, options_));
    note(queue, fault);
    queue_state& state = states_[queue];
    if (state.reopen_at != scheduling::never)
        return;
    if (clock::now() > state.failed_at + healthy_time)
        state.pause.reset();
    state.reopen_at = clock::now() + state.pause.next();
    wake();
}

/// Marks the queue as lost after an error. A queue that is merely unavailable counts as lost only
/// when --reconnect has run out.
void queue_supervisor::note(std::size_t queue, const error& fault) {
    if (!is_away(fault))
        states_[queue].is_set_up = false; // the queue may come back with other properties
    if (!is_away(fault) || !connection_.may_await_queue(fault, queues_[queue].name))
        lose(queue, advise_on_loss(queues_[queue], fault, options_));
}

void queue_supervisor::lose(std::size_t queue, advice reason) {
    std::optional<advice>& loss = queues_[queue].loss;
    if (loss && loss->problem == reason.problem)
        return;
    loss = std::move(reason);
    if (std::ranges::all_of(queues_, [](const work_queue& each) { return each.loss.has_value(); }))
        return on_fatal_(*loss);
    log_.error(loss->problem, std::format("the worker continues with its other queues, and resumes "
                                          "'{}' when it can be read again",
                                          queues_[queue].name));
}

asio::awaitable<void> queue_supervisor::run() {
    while (!is_stopped()) {
        const auto next = std::ranges::min_element(states_, {}, &queue_state::reopen_at);
        if (clock::now() < next->reopen_at) {
            co_await sleep_until(next->reopen_at);
            continue;
        }
        if (!driver_.tasks().is_draining() && connection_.is_connected())
            co_await try_reopen(static_cast<std::size_t>(next - states_.begin()));
        next->failed_at = clock::now();
        if (next->reopen_at != scheduling::never)
            next->reopen_at = clock::now() + next->pause.next();
    }
}

/// Reopening never creates a queue that somebody has deleted.
asio::awaitable<void> queue_supervisor::try_reopen(std::size_t queue) {
    work_queue& entry = queues_[queue];
    try {
        const side_channel channel = co_await pool_.open_side_channel(request_risk::without_leader);
        co_await require_leader(channel, entry.name);
        if (is_stopped())
            co_return;
        std::optional<advice> flaw = co_await prepare(queue);
        if (flaw) {
            lose(queue, *std::move(flaw));
            co_return;
        }
    } catch (const error& fault) {
        if (!is_stopped() && (is_away(fault) || is_channel_error(fault)))
            note(queue, fault);
        co_return;
    }
    if (std::exchange(entry.loss, std::nullopt) && !connection_.awaits_queue(entry.name))
        log_.info(std::format("queue '{}' is back", entry.name));
    connection_.on_queue_back(entry.name);
}

std::optional<exit_code> queue_supervisor::lost_queue_status() const {
    for (const work_queue& each : queues_)
        if (each.loss)
            return each.loss->code;
    return std::nullopt;
}

} // namespace taskwire::tools::worker

#include <commands/worker/driver.hpp>

#include <commands/worker/runners/output_capture.hpp>
#include <commands/worker/task.hpp>
#include <common/io/escalate.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/broker/queues.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <set>
#include <utility>

namespace taskwire::tools::worker {

namespace {

using scheduling::scheduler;

constexpr std::chrono::milliseconds longest_task = std::chrono::hours{24 * 365};
constexpr std::chrono::seconds leases_end_time_max{5};
constexpr std::chrono::seconds fetch_end_time_max{5};

/// The longest time that the worker stops reading to wait for buffer space. RabbitMQ closes a
/// connection whose client reads nothing for 30 s.
constexpr std::chrono::seconds space_wait_max{10};
/// How much a connection may read ahead while the worker waits for buffer space.
constexpr std::size_t read_ahead_bytes_max = std::size_t{1} << 20U;

/// The limit for each wait in lend_channel(). It is long because a consumer's channel becomes free
/// only when the consumer's task has ended.
constexpr std::chrono::hours lending_time_max{1};

bool extends_timeout(const scheduling::scheduler_options& options) {
    return options.long_runs != scheduling::long_run_policy::ignore;
}

} // namespace

driver::driver(scheduler& tasks, runner_context context, connections& pool, uuid_source& ids,
               work_queues& queues, handlers report)
    : strand_(context.executor),
      scheduler_(tasks),
      options_(context.options),
      log_(context.log),
      watchdog_(context.watchdog),
      pool_(pool),
      ids_(ids),
      queues_(queues),
      report_(std::move(report)),
      on_event_(context.on_event),
      runner_(make_runner(with_handlers(std::move(context)))),
      traits_(std::visit([](const auto& each) { return each.traits; }, runner_)),
      acks_(held_, receipts_,
            {.on_sent =
                 [this](auto number, settle_result result) {
                     call(&scheduler::on_ack_sent, number, result == settle_result::sent,
                          result != settle_result::stale);
                 },
             .on_received =
                 [this](auto number, bool is_certain) {
                     call(&scheduler::on_ack_received, number, is_certain);
                 }}),
      sink_(make_sink()),
      alarm_(strand_) {
    pool_.close_when_idle(
        [this] { return pool_.control().is_busy() || held_.has_unsettled_probe(); });
    for (std::size_t queue = 0; queue < queues.size(); ++queue) {
        if (extends_timeout(tasks.options()))
            queues[queue].consumer_arguments.append("x-consumer-timeout",
                                                    std::int64_t{longest_task.count()});
        fetchers_.emplace_back(pool, queues[queue], queue, sink_, held_, acks_,
                               std::bind_front(report_.on_fetch_failed, queue));
    }
}

runner_context driver::with_handlers(runner_context context) {
    context.on_ended = [this](auto slots, const auto& result) {
        call(&scheduler::on_runs_ended, slots, result);
    };
    context.on_started = [this](std::size_t slot) {
        if (scheduler_.options().awaits_run_starts)
            call(&scheduler::on_run_started, slot);
    };
    return context;
}

delivery_sink driver::make_sink() {
    delivery_sink result{
        .put = std::bind_front(&driver::on_delivery, this),
        .is_full =
            [this] { return traits_.buffer_limit && held_.bytes() >= *traits_.buffer_limit; },
        .await_space =
            [this] { return await_change([this] { return !sink_.is_full(); }, space_wait_max); }};
    if (traits_.buffer_limit) {
        result.options.on_overflow = on_overflow::stop_reading;
        result.options.delivery_bytes_max = read_ahead_bytes_max;
    }
    return result;
}

queue_consumer& driver::consumer_for(const scheduling::action::subscribe& request) {
    const scheduling::origin origin{request.queue, request.consumer};
    if (const auto found = consumers_.find(request.consumer); found != consumers_.end())
        return found->second;
    queue_consumer::handlers report{
        .on_taken_back = std::bind_front(&driver::on_taken_back, this, origin),
        .on_unavailable = std::bind_front(report_.on_unavailable, request.queue),
        .on_open = std::bind_front(report_.on_available, request.queue),
        .on_cancelling = [this, origin] { receipts_.on_barrier(origin); },
        .on_failed = std::bind_front(&driver::on_consumer_failed, this, origin),
        .on_unsubscribed =
            [this, number = request.consumer] { call(&scheduler::on_unsubscribed, number); },
        .has_credit = [this, number = request.consumer] { return scheduler_.has_credit(number); },
        .awaits_deliveries = [this] { return scheduler_.awaits_deliveries(); }};
    if (queues_.size() > 1)
        report.check_leader =
            std::bind_front(&fetcher::prepare_consumer, &fetchers_[request.queue]);
    return consumers_
        .try_emplace(request.consumer, strand_, pool_, queues_[request.queue], origin, sink_,
                     options_.when_cancelled, report)
        .first->second;
}

// --- start and end

asio::awaitable<void> driver::open_consumers() {
    co_await on_connected();
    for (auto& [number, each] : consumers_)
        co_await each.prepare();
}

void driver::start() {
    is_started_ = true;
    if_long_lived(runner_, [](auto& each) { each.open(); });
    for (auto& [number, each] : consumers_)
        asio::co_spawn(strand_, each.run(), escalate);
    asio::co_spawn(strand_, on_connected(), escalate);
}

void driver::on_reconnected() {
    if (is_started_)
        asio::co_spawn(strand_, on_connected(), escalate);
}

/// Reads the broker's facts after every connect, because the nodes of a cluster can run different
/// versions during an upgrade.
asio::awaitable<void> driver::on_connected() {
    try {
        const broker_facts facts = co_await broker_facts_of(pool_.main());
        call(&scheduler::on_connected,
             scheduling::timeout_rules{.is_extendable = facts.honours_consumer_timeout,
                                       .applies_to_classic = facts.classic_has_consumer_timeout});
    } catch (const error&) {
        co_return; // the connection is lost again
    }
}

void driver::kill() {
    std::visit([](auto& each) { each.kill(); }, runner_);
}

asio::awaitable<void> driver::close_runner(std::function<bool()> is_hurried) {
    const auto changed = std::make_shared<wake_up>(strand_);
    bool is_closed = false;
    const std::function<void()> on_closed = [&is_closed, changed] {
        is_closed = true;
        changed->now();
    };
    const auto close = [&](auto& each) { each.close(is_hurried(), on_closed); };
    while (!is_closed && if_long_lived(runner_, close) && !is_closed) {
        waiters_.push_back(changed); // for a second signal, or the end of --drain-timeout
        co_await changed->wait();
    }
}

/// First waits for the acknowledgements that a slow fetch is holding back, because the scheduler
/// does not wait for such a fetch.
asio::awaitable<bool> driver::collect_receipts() {
    co_await await_change([this] { return !acks_.holds_any(); }, fetch_end_time_max);
    if (acks_.holds_any())
        co_return false;
    acks_.flush();
    co_return co_await receipts_.collect(sink_);
}

asio::awaitable<void> driver::close() {
    for (auto& [number, each] : consumers_)
        co_await each.close();
    for (fetcher& each : fetchers_)
        co_await each.close();
}

asio::awaitable<void> driver::end_leases() {
    co_await await_change([this] { return !scheduler_.has_leases(); }, leases_end_time_max);
}

// --- consumers

std::vector<const queue_consumer*> driver::consumers(std::size_t queue) const {
    std::vector<const queue_consumer*> result;
    for (const auto& [number, each] : consumers_)
        if (each.queue() == queue && (each.is_wanted() || each.is_running()))
            result.push_back(&each);
    return result;
}

std::size_t driver::consumer_count(std::size_t queue) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(consumers(queue), &queue_consumer::is_open));
}

std::size_t driver::lingering_consumer_count(std::size_t queue) const {
    const bool may_be_quorum = queues_[queue].traits.may_be_quorum();
    std::set<std::size_t> cancelled;
    std::size_t fetched_count = 0;
    for (const auto& [number, each] : scheduler_.held_tasks()) {
        if (!each.claim || each.queue() != queue || !may_be_quorum)
            continue;
        const std::optional<std::size_t> consumer_number = each.claim->from.consumer;
        if (!consumer_number)
            ++fetched_count;
        else if (const auto found = consumers_.find(*consumer_number);
                 found == consumers_.end() || !found->second.is_open())
            cancelled.insert(*consumer_number);
    }
    return cancelled.size() + fetched_count;
}

asio::awaitable<void> driver::lend_channel(std::function<asio::awaitable<void>()> operation) {
    const auto is_closed = [this](const auto& each) {
        return !each.second.is_running() &&
               held_.unsettled_count({each.second.queue(), each.first}) == 0;
    };
    const auto is_kept = [](const auto& each) { return each.second.is_wanted(); };
    const std::function<bool()> is_ready = [&] {
        return scheduler_.is_draining() || std::ranges::any_of(consumers_, is_closed) ||
               std::ranges::all_of(consumers_, is_kept);
    };
    co_await await_change([this] { return !is_lending_; }, lending_time_max);
    is_lending_ = true;
    call(&scheduler::lend_channel, true);
    co_await await_change(is_ready, lending_time_max);
    if (!scheduler_.is_draining()) {
        co_await pool_.await_closed_channels();
        co_await operation();
        co_await await_change([this] { return !scheduler_.awaits_any_confirm(); },
                              connection_pool::answer_time_max);
        co_await pool_.control().disconnect();
        co_await pool_.await_closed_channels();
    }
    is_lending_ = false;
    call(&scheduler::lend_channel, false);
    co_await pool_.await_closed_channels(); // the consumers get the free channels first
}

void driver::free_channels() {
    for (auto& [number, each] : consumers_)
        each.release();
    call(&scheduler::free_spared_channel);
}

/// Waits until the condition holds, for `time_max` at most. The condition is checked after each
/// execute_actions().
asio::awaitable<void> driver::await_change(std::function<bool()> condition,
                                           std::chrono::milliseconds time_max) {
    const auto end = clock::now() + time_max;
    const auto changed = std::make_shared<wake_up>(strand_);
    while (clock::now() < end && !condition()) {
        waiters_.push_back(changed);
        co_await changed->wait_until(end);
    }
}

// --- events

void driver::on_delivery(const scheduling::origin& origin, delivery_source source,
                         delivery&& next) {
    work_queue& queue = queues_[origin.queue];
    ++queue.delivery_count;
    auto message = std::make_shared<const delivery>(std::move(next));
    const bool needs_id = traits_.identifies_tasks && !message_id_of(message->properties());
    scheduling::task_facts facts =
        facts_of(*message, needs_id ? ids_.next() : "", queue.name, traits_.identifies_tasks);
    if (needs_id && facts.is_again)
        log_.warning_once(
            "a redelivered task has no message id, so its $TASK_ID differs from that of any "
            "earlier run; to recognize repeats, have its producer set message_id");
    facts.fits_batch =
        scheduler_.options().batch_size > 1 &&
        std::visit([&](const auto& each) { return each.fits_batch(*message); }, runner_);
    facts.wants_reply = wants_reply(options_, *message);
    const auto reply_to = message->properties().reply_to.value_or("");
    if (facts.wants_reply)
        facts.reply_address = std::hash<std::string_view>{}(reply_to);
    if (!options_.replies && is_reply_queue(reply_to)) {
        if (facts.identity.attempt <= 1 && !facts.is_again)
            queue.count_unanswered(reply_to);
        if (traits_.identifies_tasks)
            log_.warning_once("a producer is waiting for the results of these tasks, but this "
                              "worker lacks --reply");
    }
    facts.extends_timeout = extends_timeout(scheduler_.options()) && !queue.keeps_timeout &&
                            !message->consumer_tag().empty();
    // The consumer arguments are dropped for a classic queue, which refuses x-consumer-timeout.
    facts.is_from_classic_queue = queue.consumer_arguments.empty();
    if (cancellations& selections = cancellations_[origin.queue]; !selections.is_empty())
        facts.is_cancelled = selections.on_delivery(*message, facts.id, clock::now());
    report_.on_delivery(origin.queue, facts);
    std::string id = facts.id;
    const auto number = scheduler_.on_delivery(origin, std::move(facts), clock::now());
    held_.add({number, origin, std::move(source), std::move(message), std::move(id)});
    execute_actions();
}

cancel_progress driver::on_cancel_request(std::size_t queue, cancel_request request,
                                          const std::string& worker_id) {
    if (options_.refuses_cancel)
        return {.refusal = "it has --no-cancel"};
    if (!options_.runs_commands()) // the worker cannot take back what it has printed
        return {.refusal = "it prints its tasks"};
    const cancellations::response response = cancellations_[queue].on_request(
        std::move(request), worker_id, scheduler_, queue, held_, clock::now());
    if (!response.tasks.empty())
        call(&scheduler::cancel_tasks, response.tasks);
    return response.progress;
}

void driver::on_taken_back(const scheduling::origin& origin, const error& reason) {
    receipts_.forget(origin);
    const std::string id =
        scheduler_.on_channel_lost(origin, scheduling::channel_loss::timed_out, clock::now());
    report_.on_taken_back(origin.queue, reason, id);
    execute_actions();
}

void driver::on_consumer_failed(const scheduling::origin& origin, const error& reason) {
    report_.on_consumer_failed(origin.queue, reason);
    if (is_channel_error(reason))
        receipts_.forget(origin);
    if (reason.code() != errc::consumer_cancelled) // a cancel leaves the channel open
        scheduler_.on_channel_lost(origin, scheduling::channel_loss::broken, clock::now());
    execute_actions();
}

void driver::check_fetch_channels() {
    for (auto& [origin, reason] : held_.take_closed_channels())
        if (proto::interruption_of(reason) == proto::interruption::late)
            on_taken_back(origin, to_error(reason));
        else
            scheduler_.on_channel_lost(origin, scheduling::channel_loss::broken, clock::now());
}

} // namespace taskwire::tools::worker

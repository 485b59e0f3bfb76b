#include <commands/worker/intake/queue_consumer.hpp>

#include <common/io/escalate.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/queues.hpp>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/redirect_error.hpp>

#include <chrono>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// The longest pause between attempts on an unavailable queue. It is short because a restarted node
/// is back in less than a minute.
constexpr std::chrono::seconds unavailable_pause_max{1};
/// If the queue is not empty after this many checks, other consumers are getting its messages.
constexpr int quiet_check_count_max = 50;

/// Opens a consumer. At a channel limit, makes the services release their channels and tries again.
asio::awaitable<consumer> open_consumer(connections& pool, work_queue& queue,
                                        consumer_options options) {
    options.on_close = on_close::plain; // see ack_receipts
    while (true) {
        const table arguments = queue.consumer_arguments;
        options.arguments = arguments.view();
        try {
            co_return co_await pool.main().open_consumer(queue.name, options);
        } catch (const error& refusal) {
            if (drop_arguments(queue, refusal, !arguments.empty()))
                continue;
            if (!pool.make_room(refusal))
                throw;
        }
        co_await pool.await_closed_channels();
    }
}

asio::awaitable<bool> may_lack_leader_for(consumer source, std::string queue) {
    try {
        const queue_counts counts = co_await read_queue_counts(source, queue);
        co_return may_lack_leader(counts);
    } catch (const error&) {
        co_return false; // there is no channel, so nothing is left to cancel
    }
}

} // namespace

/// An answer without consumers does not count as empty, because a quorum queue whose leader is busy
/// for 250 ms reports no messages and no consumers.
asio::awaitable<bool> is_empty_for(consumer source, std::string queue) {
    const queue_counts counts = co_await read_queue_counts(source, queue);
    co_return counts.ready == 0 && counts.consumers > 0;
}

bool drop_arguments(work_queue& queue, const error& refusal, bool had_arguments) {
    if (refusal.code() != reply_code::precondition_failed || !had_arguments ||
        interruption_of(refusal) == proto::interruption::late)
        return false;
    queue.consumer_arguments = {};
    return true;
}

queue_consumer::queue_consumer(const strand& executor, connections& pool, work_queue& queue,
                               scheduling::origin origin, const delivery_sink& sink,
                               on_cancel cancel_policy, handlers report)
    : strand_(executor),
      pool_(pool),
      queue_(queue),
      origin_(origin),
      sink_(sink),
      report_(std::move(report)),
      options_(sink.options),
      subscription_({.outlives_cancel = cancel_policy == on_cancel::consume_again,
                     .away_time_max = std::chrono::milliseconds::max(),
                     .away_pause_max = unavailable_pause_max}),
      cancelled_(executor) {
    // The client must not replace a closed channel by itself: recover() subscribes again, so that
    // it can report the tasks that the broker has taken back.
    options_.outlives_channel = false;
    subscription_.want(aim::rest);
}

void queue_consumer::subscribe(std::size_t prefetch) {
    options_.prefetch_count = static_cast<std::uint16_t>(prefetch);
    subscription_.want(aim::consume);
}

/// cancel() can abort the open() that is started here. Otherwise the client would finish opening
/// the consumer after a reconnect, and closing the consumer then would requeue its first task as
/// redelivered.
asio::awaitable<void> queue_consumer::prepare() {
    const asio::cancellation_state caller_state = co_await asio::this_coro::cancellation_state;
    if (auto slot = caller_state.slot(); slot.is_connected())
        slot.assign([this](asio::cancellation_type type) { abort_prepare_.emit(type); });
    try {
        auto token = asio::bind_cancellation_slot(abort_prepare_.slot(), asio::use_awaitable);
        co_await asio::co_spawn(strand_, open(), std::move(token));
    } catch (const std::system_error& fault) {
        if (is_wanted() || fault.code() != asio::error::operation_aborted)
            throw;
    }
    if (!is_wanted()) {
        subscription_.become(state::idle);
        co_await close();
    }
}

asio::awaitable<void> queue_consumer::open() {
    if (is_open() || !is_wanted())
        co_return;
    has_arguments_ = !queue_.consumer_arguments.empty();
    consumer_ = co_await open_consumer(pool_, queue_, options_);
    ++generation_;
    subscription_.become(state::consuming);
    if (!is_wanted()) // cancel() was called while the consumer was opening
        cancel(awaits_quiet_);
}

asio::awaitable<void> queue_consumer::run() {
    is_running_ = true;
    try {
        co_await open_when_available();
        while (!subscription_.is_at_rest()) {
            const error interruption = co_await read();
            subscription_.become(state::idle);
            co_await recover(interruption);
        }
    } catch (const error& fault) {
        report_.on_failed(fault);
    }
    subscription_.want(aim::rest);
    is_running_ = false;
    // Release the channel, so that it closes when its last delivery is settled. Only then does a
    // classic queue give its backlog to the next single active consumer. Source: RabbitMQ,
    // rabbit_amqqueue_process.erl, handle_ch_down.
    if (may_recover_) // otherwise close() follows
        consumer_ = {};
    report_.on_unsubscribed();
}

/// Returns why no more deliveries come.
asio::awaitable<error> queue_consumer::read() {
    try {
        while (true) {
            if (sink_.is_full())
                co_await sink_.await_space();
            delivery next = co_await consumer_.next();
            subscription_.shorten_pause();
            sink_.put(origin_, consumer_, std::move(next));
        }
    } catch (const error& interruption) {
        co_return interruption;
    }
}

/// Subscribes again if the consumer is still wanted. Throws if the consumer cannot continue.
asio::awaitable<void> queue_consumer::recover(error interruption) {
    if (interruption.code() == errc::cancelled)
        co_return;
    const proto::interruption reason = interruption_of(interruption);
    if (reason == proto::interruption::late)
        report_.on_taken_back(interruption);
    if (reason == proto::interruption::gone &&
        !drop_arguments(queue_, interruption, has_arguments_))
        throw interruption;
    if (!may_recover_)
        co_return;
    const bool is_cancelled_by_broker =
        reason == proto::interruption::cancelled || reason == proto::interruption::away;
    if (is_cancelled_by_broker) {
        const bool goes_on = co_await pause_after(proto::interruption::cancelled);
        if (!goes_on) {
            const bool exists = co_await may_exist(pool_.main(), queue_.name);
            throw exists ? interruption : error(failure{make_error_code(reply_code::not_found)});
        }
    }
    // Only a new subscription shows whether the queue was deleted or has just taken its tasks back.
    co_await open_when_available();
    if (is_cancelled_by_broker)
        report_.on_taken_back(interruption);
}

asio::awaitable<void> queue_consumer::open_when_available() {
    while (is_wanted()) {
        if (report_.check_leader) {
            const bool may_consume = co_await report_.check_leader();
            if (!may_consume)
                co_await pause_after(proto::interruption::away);
            if (!may_consume || !is_wanted())
                continue;
        }
        std::optional<error> refusal;
        try {
            co_await open();
            report_.on_open();
            co_return;
        } catch (const error& fault) {
            if (!is_away(fault))
                throw;
            refusal.emplace(fault);
        }
        report_.on_unavailable(*refusal);
        co_await pause_after(proto::interruption::away);
    }
}

/// Waits before the next attempt to consume. Returns false without waiting if this kind of
/// interruption ends the consumer.
asio::awaitable<bool> queue_consumer::pause_after(proto::interruption reason) {
    const auto pause = subscription_.interrupted(reason, std::chrono::steady_clock::now());
    if (pause && is_wanted())
        co_await cancelled_.wait_for(*pause);
    co_return pause.has_value();
}

void queue_consumer::cancel(bool awaits_quiet) {
    subscription_.want(aim::rest);
    awaits_quiet_ = awaits_quiet;
    cancelled_.now();
    if (is_open() && awaits_quiet)
        asio::co_spawn(strand_, cancel_when_quiet(generation_), escalate);
    else if (is_open())
        send_cancel();
    else if (!is_running_)
        abort_prepare_.emit(asio::cancellation_type::terminal);
}

asio::awaitable<void> queue_consumer::cancel_when_quiet(std::uint64_t generation) {
    const auto is_current = [&] { return is_open() && generation == generation_; };
    const auto may_receive = [&] { return is_current() && report_.has_credit(); };
    for (wake_up pause(strand_); report_.check_leader && may_recover_ && may_receive();) {
        if (!co_await may_lack_leader_for(consumer_, queue_.name))
            break;
        co_await pause.wait_for(unavailable_pause_max);
    }
    // Wait for two empty answers in a row; see is_empty_for. The limit on checks does not apply
    // while the scheduler awaits deliveries: a quorum queue answers the checks from memory, but its
    // deliveries can wait for a slow disk.
    for (int count = 0, empty_count = 0; empty_count < 2 && may_receive(); ++count) {
        if (count >= quiet_check_count_max && !report_.awaits_deliveries())
            break;
        try {
            const bool is_empty = co_await is_empty_for(consumer_, queue_.name);
            empty_count = is_empty ? empty_count + 1 : 0;
        } catch (const error&) {
            break; // there is no channel, so no delivery is in transit
        }
    }
    if (is_current())
        send_cancel();
}

/// Does not wait for the result: if the cancel fails, the channel is closed, and read() notices.
void queue_consumer::send_cancel() {
    subscription_.become(state::cancelling);
    consumer_.cancel(asio::detached);
    report_.on_cancelling();
}

asio::awaitable<queue_counts> queue_consumer::read_counts() const {
    return read_queue_counts(consumer_, queue_.name);
}

void queue_consumer::release() {
    if (!is_running_ && !is_wanted())
        consumer_ = {};
}

asio::awaitable<void> queue_consumer::close() {
    if (const consumer last = consumer_) {
        std::error_code closed; // an error means that the channel is closed already
        co_await last.close(asio::redirect_error(asio::use_awaitable, closed));
    }
}

} // namespace taskwire::tools::worker

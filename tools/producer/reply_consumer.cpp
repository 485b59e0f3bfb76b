#include <producer/reply_consumer.hpp>

#include <broker/queue_stats.hpp>
#include <broker/queues.hpp>
#include <io/escalate.hpp>
#include <task_format/format.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/post.hpp>
#include <fmt/format.h>

#include <utility>
#include <variant>

namespace taskwire::tools::producer {

namespace {

constexpr consumer_options reply_options{.prefetch_count = 1'000,
                                         .delivery_bytes_max = std::size_t{4} << 20U,
                                         .on_overflow = on_overflow::stop_reading};

} // namespace

reply_consumer::reply_consumer(const strand& executor, const producer_options& options,
                               connection_pool& pool, reporter& log, handlers report)
    : strand_(executor),
      options_(options),
      pool_(pool),
      log_(log),
      report_(std::move(report)),
      queue_(plan_reply_queue(options.queue, uuid_source().next())),
      context_(make_advice_context(log.tool(), pool.broker(), queue_.name())),
      watch_(executor, log, context_, options.shared.reconnect.value_or(wait_reconnect_default)) {
    how_.recovery.reconnect_for = options.shared.reconnect.value_or(wait_reconnect_default).at_most;
    how_.recovery.start_for = std::chrono::milliseconds::zero();
    how_.on_event = [this](const any_client_event& event) { on_event(event); };
    watch_.set_quiet(true);
}

void reply_consumer::on_event(const any_client_event& event) {
    watch_.on_event(event);
    // The client would wait for an unavailable queue silently, and regardless of --reconnect.
    if (consumer_ && std::holds_alternative<client_event::lost>(event))
        consumer_.close(asio::detached); // consume() subscribes again
}

asio::awaitable<std::optional<advice>> reply_consumer::open() {
    try {
        client_ = co_await pool_.open_client(purpose::replies, how_);
        watch_.on_opened();
        client_.wait_closed([this](const close_reason&) { watch_.on_ended(); });
        co_await declare(client_, queue_);
        consumer_ = co_await client_.open_consumer(queue_.name(), reply_options);
    } catch (const error& fault) {
        advice why = advise(fault, context_);
        why.problem = "--wait needs a queue for the replies: " + why.problem;
        co_return why;
    }
    log_.detail(fmt::format("replies go to '{}'", queue_.name()));
    asio::co_spawn(strand_, consume(), escalate);
    co_return std::nullopt;
}

/// Throws while the queue is unavailable; open_consumer() alone would wait for it.
asio::awaitable<void> reply_consumer::subscribe_again() {
    co_await watch_.reconnected(); // if the client has ended instead, the request says why
    co_await read_counts(client_, queue_.name());
    consumer_ = co_await client_.open_consumer(queue_.name(), reply_options);
}

/// Returns when the subscription has ended; subscribing again shows whether the queue is still
/// there.
asio::awaitable<void> reply_consumer::take_replies() {
    const consumer from = consumer_;
    try {
        while (true) {
            const delivery next = co_await from.next();
            report_.on_reply(next);
            acknowledge(next);
        }
    } catch (const error& fault) {
        const bool may_be_there = fault.code() == errc::channel_closed ||
                                  interruption_of(fault) != proto::interruption::gone;
        if (is_closing_ || !may_be_there)
            throw;
    }
}

/// Replies that arrive together cost the broker one acknowledgement.
void reply_consumer::acknowledge(delivery_id reply) {
    if (std::exchange(unacknowledged_, reply))
        return;
    asio::post(strand_, [this] {
        if (const std::optional<delivery_id> latest = std::exchange(unacknowledged_, std::nullopt))
            consumer_.ack_up_to(*latest, asio::detached);
    });
}

asio::awaitable<void> reply_consumer::consume() {
    try {
        while (true) {
            co_await take_replies();
            std::function<asio::awaitable<void>()> again = [this] { return subscribe_again(); };
            co_await watch_.repeat_until_done(std::move(again));
        }
    } catch (const error& fault) {
        if (is_closing_)
            co_return;
        report_.on_lost(explain_loss(fault));
    }
}

advice reply_consumer::explain_loss(const error& fault) const {
    if (is_away(fault))
        return {fmt::format("the reply queue '{}' is unavailable", queue_.name()),
                "start its node: workers cannot finish these tasks until it is back"};
    if (fault.code() == reply_code::not_found)
        return {fmt::format("the reply queue '{}' was deleted, or has expired", queue_.name()), {}};
    return advise(fault, context_);
}

/// The answer follows the deliveries on the same channel. A second consumer is that of a lost
/// connection, and holds replies until the broker notices the loss.
asio::awaitable<bool> reply_consumer::is_drained() {
    const consumer on = consumer_;
    const queue_counts counts = co_await read_queue_counts(on, queue_.name());
    co_return counts.ready == 0 && counts.consumers == 1;
}

asio::awaitable<void> reply_consumer::close() {
    is_closing_ = true;
    if (!client_)
        co_return;
    try {
        if (is_connected() && consumer_) {
            co_await consumer_.close();
            const spec::queue::delete_ request{.queue = queue_.name()};
            co_await client_.request(request);
        }
    } catch (const error& fault) {
        log_.detail(
            fmt::format("cannot delete '{}', which will expire: {}", queue_.name(), fault.what()));
    }
    client_.close(asio::detached);
}

} // namespace taskwire::tools::producer

#include <producer/reply_consumer.hpp>

#include <broker/queues.hpp>
#include <io/escalate.hpp>
#include <task_format/message_id.hpp>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <fmt/format.h>

#include <utility>
#include <variant>

namespace taskwire::tools::producer {

namespace {

constexpr consumer_options reply_options{.prefetch_count = 1'000,
                                         .delivery_bytes_max = std::size_t{4} << 20U,
                                         .on_overflow = on_overflow::stop_reading,
                                         .on_cancel = on_cancel::consume_again};

} // namespace

reply_consumer::reply_consumer(const strand& executor, const producer_options& options,
                               const connect_options& to, reporter& log, handlers report)
    : strand_(executor),
      options_(options),
      log_(log),
      report_(std::move(report)),
      queue_(plan_reply_queue(options.queue, uuid_source().next())),
      context_(make_advice_context(log.tool(), to, queue_.name())),
      watch_(executor, log, context_, options.shared.reconnect.value_or(wait_reconnect_default)) {
    how_.connect = to;
    how_.connect.protocol.connection_name += " (replies)";
    how_.recovery.reconnect_for = options.shared.reconnect.value_or(wait_reconnect_default).at_most;
    how_.recovery.start_for = std::chrono::milliseconds::zero();
    how_.on_event = [this](const any_client_event& event) {
        if (std::holds_alternative<client_event::lost>(event))
            is_connected_ = false;
        if (std::holds_alternative<client_event::recovered>(event))
            is_connected_ = true;
        if (reports_outages_)
            watch_.on_event(event);
    };
}

asio::awaitable<std::optional<advice>> reply_consumer::open() {
    try {
        client_ = co_await client::open(strand_, how_);
        watch_.on_opened();
        is_connected_ = true;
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

asio::awaitable<void> reply_consumer::consume() {
    const consumer from = consumer_;
    try {
        while (true) {
            const delivery next = co_await from.next();
            report_.on_reply(next);
            co_await from.ack(next);
        }
    } catch (const error& fault) {
        if (is_closing_)
            co_return;
        const bool is_deleted = fault.code() == reply_code::not_found && !is_away(fault);
        report_.on_lost(is_deleted
                            ? advice{fmt::format("the reply queue '{}' was deleted, or has expired",
                                                 queue_.name()),
                                     {}}
                            : advise(fault, context_));
    }
}

asio::awaitable<std::optional<queue_counts>> reply_consumer::count_tasks() {
    std::optional<queue_counts> counts;
    try {
        if (!options_.exchange)
            counts = co_await read_counts(client_, options_.queue);
    } catch (const error& fault) {
        log_.detail(fmt::format("cannot check '{}': {}", options_.queue, fault.what()));
    }
    co_return counts;
}

asio::awaitable<void> reply_consumer::close() {
    is_closing_ = true;
    if (!client_)
        co_return;
    try {
        if (is_connected_ && consumer_) {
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

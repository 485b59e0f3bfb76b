#include <queues/broker/queues.hpp>

#include <common/cli/option_value.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/queue_stats.hpp>

#include <format>
#include <functional>
#include <utility>

namespace taskwire::tools {

asio::awaitable<std::optional<queue_counts>> read_counts(client on, std::string queue) {
    const channel temporary = co_await on.open_channel();
    queue_counts counts;
    try {
        counts = co_await read_queue_counts(temporary, queue);
    } catch (const error& fault) {
        if (!is_missing(fault))
            throw;
        co_return std::nullopt;
    }
    co_await temporary.close();
    co_return counts;
}

asio::awaitable<std::optional<queue_counts>> read_counts(control_channel& by, std::string queue) {
    const side_channel on(by);
    std::optional<queue_counts> counts;
    try {
        if (queue.size() <= short_string_size_max)
            counts = co_await read_queue_counts(on, queue);
    } catch (const error& fault) {
        if (!is_missing(fault))
            throw;
    }
    co_return counts;
}

asio::awaitable<std::optional<std::uint32_t>> count_ready(client on, std::string queue) {
    const auto counts = co_await read_counts(std::move(on), std::move(queue));
    co_return counts ? std::optional{counts->ready} : std::nullopt;
}

asio::awaitable<bool> may_exist(client on, std::string queue) {
    try {
        const auto ready = co_await count_ready(on, queue);
        co_return ready.has_value();
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
    }
    co_return true;
}

namespace {

/// The broker never counts a stream's readers (rabbit_stream_queue.erl, stat).
asio::awaitable<bool> has_consumers(client on, std::string queue) {
    try {
        const auto counts = co_await read_counts(on, queue);
        co_return counts && counts->consumers > 0;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
    }
    co_return false;
}

} // namespace

/// Finds out the queue's type by consuming with two arguments: one that streams refuse, and one
/// that only streams accept. RabbitMQ checks the arguments first, and its error names the invalid
/// one (rabbit_amqqueue.erl, check_consume_arguments). Declaring the queue with another type would
/// not work, because the broker names only the first difference, which may be another argument.
asio::awaitable<queue_kind> read_queue_kind(client on, std::string queue) {
    const std::string_view never_for_streams = "x-priority";
    const std::string_view only_for_streams = "x-stream-offset";
    table arguments;
    arguments.append(only_for_streams, "next");
    arguments.append(never_for_streams, 0);
    consumer_options options;
    options.arguments = arguments.view();
    try {
        const consumer unexpected = co_await on.open_consumer(queue, options);
        co_await unexpected.close();
    } catch (const error& fault) {
        if (fault.code() != reply_code::precondition_failed || fault.reason() == nullptr)
            throw;
        co_return parse_queue_kind(fault.reason()->text);
    }
    co_return queue_kind::unknown;
}

asio::awaitable<queue_kind> read_queue_kind(client on, std::string queue,
                                            const connect_options& to) {
    constexpr std::size_t refusal_size = 120; // the refusal's length without the names
    queue_kind kind = queue_kind::unknown;
    if (!refusal_may_overflow(queue, to, refusal_size))
        kind = co_await read_queue_kind(on, queue);
    co_return kind;
}

asio::awaitable<queue_kind> check_for_stream(client on, std::string queue, bool must_be_readable) {
    const bool is_consumed = co_await has_consumers(on, queue);
    if (is_consumed && !must_be_readable)
        co_return queue_kind::unknown;
    try {
        co_return co_await read_queue_kind(on, queue);
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused || must_be_readable)
            throw;
    }
    co_return queue_kind::unknown;
}

asio::awaitable<bool> exchange_may_exist(client on, std::string exchange) {
    const channel temporary = co_await on.open_channel();
    const spec::exchange::declare question{.exchange = exchange, .passive = true, .durable = false};
    try {
        co_await temporary.request(question);
    } catch (const error& fault) {
        if (fault.code() != reply_code::not_found && fault.code() != reply_code::access_refused)
            throw;
        co_return fault.code() == reply_code::access_refused;
    }
    co_await temporary.close();
    co_return true;
}

namespace {

spec::queue::declare order_for(const planned_queue& what) {
    return {.queue = what.name(), .durable = true, .arguments = what.arguments().view()};
}

/// Returns the broker's text about how the existing queue differs. Throws any other error,
/// including the one for the queue limit, which also has the code 406.
std::string difference_of(const error& refusal) {
    if (kind_of(refusal) != refusal_kind::different_queue)
        throw refusal;
    return refusal.reason()->text;
}

} // namespace

asio::awaitable<std::string> declare(client on, planned_queue what) {
    const channel temporary = co_await on.open_channel();
    try {
        const spec::queue::declare order = order_for(what);
        co_await temporary.request(order);
    } catch (const error& fault) {
        co_return difference_of(fault);
    }
    co_await temporary.close();
    co_return std::string{};
}

asio::awaitable<std::string> declare(control_channel& by, planned_queue what) {
    for (bool is_first_try = true;; is_first_try = false) {
        std::optional<error> refusal;
        try {
            co_await by.request(order_for(what));
            co_return std::string{};
        } catch (const error& fault) {
            refusal.emplace(fault);
        }
        bool has_room = is_first_try && by.reclaimer() != nullptr && is_queue_limit(*refusal);
        if (has_room)
            has_room = co_await by.reclaimer()();
        if (!has_room)
            co_return difference_of(*refusal);
    }
}

asio::awaitable<void> create_work_queue(client on, std::string queue, queue_type type,
                                        std::string failed_queue) {
    co_await declare(on, plan_work_queue(queue, type, failed_queue));
}

asio::awaitable<void> create_failed_queue(client on, std::string failed_queue) {
    const broker_facts facts = co_await broker_facts_of(on);
    co_await declare(on, plan_failed_queue(failed_queue, facts));
}

asio::awaitable<void> require_exchanges(client on, std::vector<binding> bindings) {
    for (const binding& each : bindings) {
        const spec::exchange::declare question{
            .exchange = each.exchange, .passive = true, .durable = false};
        try {
            co_await on.request(question);
        } catch (const error& fault) {
            if (fault.code() != reply_code::access_refused) // if so, queue.bind will find out
                throw;
        }
    }
}

asio::awaitable<void> bind_queue(client on, std::string queue, std::vector<binding> bindings) {
    for (const binding& each : bindings) {
        const spec::queue::bind order{
            .queue = queue, .exchange = each.exchange, .routing_key = each.key};
        co_await on.request(order);
    }
}

namespace {

/// If `fault` comes from the basic.get that verifies a count of zero, `unproven` has the counts
/// that the declaration returned.
queue_answer explain(const error& fault, const std::string& queue,
                     const std::optional<queue_counts>& unproven, const connect_options& to) {
    const bool is_zero = unproven.has_value();
    if (is_missing(fault))
        return no_such_queue{};
    // The leader refuses basic.get if the queue is declared with x-single-active-consumer.
    if (is_zero && fault.code() == reply_code::resource_locked)
        return queue_counts{0, unproven->consumers, true};
    if (is_zero && fault.code() == reply_code::access_refused)
        return queue_counts{0, unproven->consumers, false};
    if (is_zero && fault.code() == reply_code::not_implemented) // only streams lack basic.get
        return no_count{
            std::format("'{}' is a stream; tasks need a quorum or a classic queue", queue)};
    if (is_zero)
        return no_count{std::format(
            "queue '{}' has no responsive leader; see rabbitmq-queues quorum_status {} {}", queue,
            vhost_option(to.protocol.virtual_host), shell_operands({queue}))};
    return no_count{advise(fault, make_advice_context({}, to, queue)).problem};
}

} // namespace

asio::awaitable<void> create_failed_queue(control_channel& by, std::string failed_queue) {
    try {
        const auto counts = co_await read_counts(by, failed_queue);
        if (counts)
            co_return;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
        co_return; // a publish will show whether the queue exists
    }
    const broker_facts facts = co_await by.facts();
    co_await declare(by, plan_failed_queue(failed_queue, facts));
}

asio::awaitable<void> require_leader(side_channel on, std::string queue) {
    const queue_counts counts = co_await read_queue_counts(on, queue);
    try {
        if (may_lack_leader(counts))
            co_await on.count_by_leader(queue);
    } catch (const error& fault) {
        if (fault.code() != reply_code::resource_locked) // from the leader; see explain()
            throw;
    }
}

asio::awaitable<queue_answer> survey(side_channel on, std::string queue, proof demand) {
    if (queue.size() > short_string_size_max)
        co_return no_such_queue{};
    std::optional<error> fault;
    std::optional<queue_counts> unproven;
    try {
        queue_counts counts = co_await read_queue_counts(on, queue);
        counts.is_proven = demand != proof::none;
        if (counts.is_proven &&
            (demand == proof::always ? counts.ready == 0 : may_lack_leader(counts))) {
            unproven = counts;
            counts.ready = co_await on.count_by_leader(queue);
        }
        co_return counts;
    } catch (const error& thrown) {
        fault.emplace(thrown);
    }
    if (fault->code() == reply_code::access_refused && !unproven)
        throw *fault;
    co_return explain(*fault, queue, unproven, on.broker());
}

} // namespace taskwire::tools

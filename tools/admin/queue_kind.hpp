#pragma once

#include <taskwire/client.hpp>

#include <asio/awaitable.hpp>

#include <string>

namespace taskwire::tools::admin {

/// `other` is a quorum queue, or a queue whose type the broker does not reveal.
enum class queue_kind { classic, stream, other };

/// Asks to consume with two arguments, of which each type of queue refuses one. RabbitMQ's refusal
/// names the argument, the queue and its type.
/// *Errors*: throws taskwire::error, also if the user may not read the queue.
inline asio::awaitable<queue_kind> read_queue_kind(client on, std::string queue) {
    table arguments;
    arguments.append("x-stream-offset", "next");
    arguments.append("x-priority", 0);
    consumer_options options;
    options.arguments = arguments.view();
    try {
        const consumer unexpected = co_await on.open_consumer(queue, options);
        co_await unexpected.close();
    } catch (const error& fault) {
        if (fault.code() != reply_code::precondition_failed || fault.reason() == nullptr)
            throw;
        const std::string& text = fault.reason()->text;
        if (text.find("x-priority") < text.find("x-stream-offset"))
            co_return queue_kind::stream;
        if (text.ends_with("of queue type rabbit_classic_queue"))
            co_return queue_kind::classic;
    }
    co_return queue_kind::other;
}

} // namespace taskwire::tools::admin

#pragma once

#include <common/task_format/queue_counts.hpp>

#include <taskwire/spec.gen.hpp>

#include <asio/awaitable.hpp>

#include <string>

namespace taskwire::tools {

/// Asks for a queue's counts with a passive declare. `Channel` is anything with request(): a
/// channel, consumer, publisher, client or control channel. Counts of zero may be wrong; see
/// may_lack_leader.
/// *Lifetimes*: `channel` must outlive the coroutine. *Errors*: throws taskwire::error. A refusal,
/// such as 404, also closes the channel.
template <class Channel>
asio::awaitable<queue_counts> read_queue_counts(Channel& channel, std::string queue) {
    const spec::queue::declare question{.queue = queue, .passive = true, .durable = false};
    const auto answer = co_await channel.request(question);
    co_return queue_counts{.ready = answer->message_count, .consumers = answer->consumer_count};
}

} // namespace taskwire::tools

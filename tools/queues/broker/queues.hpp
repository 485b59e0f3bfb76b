#pragma once

#include <common/cli/shared_options.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/queue_counts.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/broker/control_channel.hpp>
#include <queues/broker/errors.hpp>
#include <queues/broker/side_channel.hpp>

#include <taskwire/client.hpp>
#include <taskwire/connection.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

/// The queues that the tools work with. Each request has a channel of its own, because a refusal
/// closes the channel. Queues are declared there, too, so the client does not declare them again
/// after an outage: a deletion was intended.
/// *Lifetimes*: arguments are taken by value; a coroutine outlives its caller's temporaries.
/// *Errors*: throw taskwire::error.
namespace taskwire::tools {

/// Nothing if there is no such queue. Throws if it is away. A zero may mean that a quorum queue has
/// no leader: what depends on it asks a queue_survey.
asio::awaitable<std::optional<queue_counts>> read_counts(client on, std::string queue);

/// The same on a control channel, which also copes with a name whose refusal_may_overflow, or is
/// too long.
asio::awaitable<std::optional<queue_counts>> read_counts(control_channel& by, std::string queue);

/// The number of ready messages, in the same way.
asio::awaitable<std::optional<std::uint32_t>> count_ready(client on, std::string queue);

/// False if there is no such queue. Throws if it is away. True also if we may not ask:
/// RabbitMQ 4.2.6 and 4.3.0 want configure rights for that. Whoever uses the queue then learns
/// whether it is there.
asio::awaitable<bool> may_exist(client on, std::string queue);

/// The broker logs the question as an error. Throws if the queue is missing or may not be read.
asio::awaitable<queue_kind> read_queue_kind(client on, std::string queue);
/// The same, but `unknown` if the answer could cost the connection; see refusal_may_overflow.
asio::awaitable<queue_kind> read_queue_kind(client on, std::string queue,
                                            const connect_options& to);

/// A stream answers like a queue, but gives every task to every reader and keeps it. This is
/// read_queue_kind(), but `unknown` if the queue's consumers rule out a stream, or if the user may
/// not read it. Throws if there is no such queue, and if it `must_be_readable` and is not.
asio::awaitable<queue_kind> check_for_stream(client on, std::string queue, bool must_be_readable);

/// Like may_exist(), for an exchange.
asio::awaitable<bool> exchange_may_exist(client on, std::string exchange);

/// Throws if the exchange of a binding is missing. Call it before a queue is created for them.
asio::awaitable<void> require_exchanges(client on, std::vector<binding> bindings);

/// Declares a queue. If one of that name has other arguments, it is used as it is: then this
/// returns the broker's text, which names the difference; otherwise "". Throws if there is none and
/// the broker takes no further one.
asio::awaitable<std::string> declare(client on, planned_queue what);

/// Creates the queue of plan_work_queue(), or uses the one that is there.
asio::awaitable<void> create_work_queue(client on, std::string queue, queue_type type,
                                        std::string failed_queue);

/// Creates the queue of plan_failed_queue(), or uses the one that is there.
asio::awaitable<void> create_failed_queue(client on, std::string failed_queue);

/// Adds the bindings that the queue does not have yet. Throws if an exchange is missing, or the
/// right to read it or to write to the queue; advise() tells which. The client restores these
/// bindings after an outage, in which an exchange may have lost them; it keeps a channel open.
asio::awaitable<void> bind_queue(client on, std::string queue, std::vector<binding> bindings);

/// There is no queue of that name.
struct no_such_queue {};

/// The broker cannot tell how many messages the queue has.
struct no_count {
    std::string why;
};

using queue_answer = std::variant<queue_counts, no_such_queue, no_count>;

/// When a count of no ready messages is verified with a basic.get.
enum class proof {
    none,
    without_consumers, // see may_lack_leader
    /// Also with consumers, because a former leader that is cut off from the majority repeats its
    /// last counts. The basic.get can take a message that is on its way to a consumer.
    always,
};

/// Asks how many messages a queue has, and believes a zero only if the queue's leader gives it. Who
/// deletes a queue or ends because it is empty has to ask here. A question may cost the connection
/// on which it is asked, when the queue has no leader.
/// *Errors*: throws taskwire::error if the user may not even ask; all others are answers.
asio::awaitable<queue_answer> survey(side_channel on, std::string queue,
                                     proof demand = proof::without_consumers);

/// Throws unless the queue exists, may be read, and has a leader that answers.
asio::awaitable<void> require_leader(side_channel on, std::string queue);

/// The same as with a client. At a queue limit it first tries control_channel::reclaimer().
asio::awaitable<std::string> declare(control_channel& by, planned_queue what);
/// Uses the queue that is there, also if the user may declare none.
asio::awaitable<void> create_failed_queue(control_channel& by, std::string failed_queue);

} // namespace taskwire::tools

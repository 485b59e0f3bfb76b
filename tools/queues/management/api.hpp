#pragma once

#include <queues/broker/advice.hpp>
#include <queues/broker/control_channel.hpp>
#include <queues/management/api_url.hpp>
#include <queues/management/policies.hpp>

#include <taskwire/asio.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace taskwire::tools::management {

class http_request;
struct http_response;

/// A failed request to the management API. Its texts never contain the password. The exit code is
/// `unavailable` if a later request may succeed.
class api_error : public std::runtime_error {
  public:
    explicit api_error(advice reason)
        : std::runtime_error(reason.problem), reason_(std::move(reason)) {}

    const advice& reason() const { return reason_; }

  private:
    advice reason_;
};

/// Reads facts about the broker's vhost from RabbitMQ's management API. Each request has its own
/// connection and deadline, so requests may overlap and nothing has to be closed.
/// *Errors*: the coroutines throw api_error, or taskwire::error if the pool cannot connect.
/// *Lifetimes*: it must outlive its coroutines.
/// *Thread safety*: everything on the strand.
class api {
  public:
    /// Borrows the pool for its credentials, which can change, and to identify the broker.
    api(connection_pool& pool, api_address address);

    /// The queues whose names start with `prefix`, sorted by name. A new queue is listed at once.
    asio::awaitable<std::vector<queue_info>> queues(std::string prefix = {});
    /// The names of the exchanges that start with `prefix`, sorted.
    asio::awaitable<std::vector<std::string>> exchanges(std::string prefix = {});
    /// The messages of a quorum queue that are neither ready nor delivered; 0 if the queue is
    /// missing. The count is some seconds old.
    asio::awaitable<std::uint64_t> count_held_back(std::string queue);
    asio::awaitable<policy_set> policies();
    /// The vhost's limit `max-queues`, if it has one.
    asio::awaitable<std::optional<std::uint64_t>> queue_limit();
    /// Proves that the API and the AMQP connection reach the same broker, which the usual check of
    /// the cluster name cannot, because two clusters can have the same name. Creates a temporary
    /// queue over AMQP, and throws unless the API lists that queue. Returns false if the broker
    /// refuses to create the queue.
    asio::awaitable<bool> prove_identity(control_channel& control, std::string work_queue);

    /// Makes the requests that are under way fail at once.
    void cancel();
    /// The error for a queue that exists according to AMQP, and that queues() does not list.
    api_error other_broker(const std::string& queue) const;

  private:
    asio::awaitable<broker_facts> identify();
    asio::awaitable<http_response> get(std::string path);
    asio::awaitable<std::vector<queue_info>> list(std::string path, std::string prefix);

    connection_pool& pool_;
    api_address address_;
    std::string vhost_;                 // percent-encoded
    std::optional<broker_facts> facts_; // set once identify() has succeeded
    std::vector<std::weak_ptr<http_request>> requests_;
};

} // namespace taskwire::tools::management

#pragma once

#include <queues/broker/control_channel.hpp>

#include <taskwire/channel.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools {

inline constexpr std::size_t refusal_text_size_max = 255;

/// True if the broker's error text about `name` may be too long to encode, in which case the broker
/// closes the whole connection. RabbitMQ 4 cuts the text at 255 characters instead of bytes, so
/// this affects only non-ASCII names. `other_size` is the size of the text without `name` and the
/// vhost.
/// Source: RabbitMQ, rabbit_binary_generator.erl, amqp_exception_explanation/2.
bool refusal_may_overflow(std::string_view name, const connect_options& broker,
                          std::size_t other_size = refusal_text_size_max);
/// The `other_size` of NOT_FOUND.
inline constexpr std::size_t not_found_text_size = 40;

/// Sends requests about queues and exchanges. It uses either a dedicated channel, which the first
/// refusal closes, or the shared control channel.
/// *Lifetimes*: copies share the channel; the control channel is borrowed.
/// *Errors*: throws taskwire::error.
class side_channel {
  public:
    side_channel(control_channel& shared) : control_(&shared) {}
    side_channel(control_channel& shared, pooled_channel own_channel)
        : control_(&shared), own_channel_(std::move(own_channel)) {}

    asio::awaitable<reply<spec::queue::declare>> request(spec::queue::declare method) const;
    asio::awaitable<reply<spec::queue::declare>> request(timed_declare declaration) const;
    asio::awaitable<reply<spec::exchange::declare>> request(spec::exchange::declare method) const;
    asio::awaitable<reply<spec::queue::delete_>> request(spec::queue::delete_ method) const;
    /// Counts the ready messages with a basic.get, which goes through the leader's log. Without a
    /// leader there is no answer, or the broker closes the connection with 541. The fetched message
    /// is requeued, which counts as a failed delivery up to RabbitMQ 4.2.
    asio::awaitable<std::uint32_t> count_by_leader(std::string queue) const;
    /// Publishes without reporting an outcome, so the message may get lost.
    asio::awaitable<void> publish(std::string_view queue, spec::basic::properties properties,
                                  std::string_view body) const;

    const connect_options& broker() const { return control_->broker(); }

  private:
    template <class Method>
    asio::awaitable<reply<Method>> send(Method method, std::string_view passive_name) const;
    [[noreturn]] void rethrow(const error& fault, std::string_view passive_name) const;

    control_channel* control_;
    pooled_channel own_channel_;
};

} // namespace taskwire::tools

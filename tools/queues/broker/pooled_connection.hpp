#pragma once

#include <queues/broker/broker_facts.hpp>
#include <queues/broker/publishing.hpp>

#include <taskwire/client.hpp>
#include <taskwire/connection.hpp>

#include <asio/detached.hpp>

#include <chrono>
#include <memory>
#include <string_view>

namespace taskwire::tools {

/// A connection of a connection_pool, and what the pool knows about it. Only one of `plain` and
/// `recovering` is set.
struct pooled_connection {
    connection plain = {};
    client recovering = {};

    proto::credentials login = {}; // the credentials that were last sent to the broker
    bool is_lost = false;
    bool is_blocked = false; // by a memory or disk alarm
    bool has_publisher = false;
    std::chrono::steady_clock::time_point used_at = {};

    bool is_open() const { return !is_lost && !(plain ? plain.reason() : recovering.reason()); }
    bool is_reconnecting() const { return is_lost && recovering && !recovering.reason(); }
    /// Call this if opening a channel has failed. Most such failures mark a plain connection as
    /// lost, because a channel can fail before the connection itself reports the loss.
    void on_open_failed(const error& fault) {
        is_lost = is_lost || (plain && fault.code() != errc::channels_exhausted &&
                              fault.code() != errc::request_timed_out);
    }

    asio::awaitable<channel> open_channel() const {
        return plain ? plain.open_channel() : recovering.open_channel();
    }
    asio::awaitable<publisher> open_publisher() const {
        return plain ? publisher::open(plain, single_attempt)
                     : recovering.open_publisher(single_attempt);
    }
    asio::awaitable<consumer> open_consumer(std::string_view queue,
                                            const consumer_options& options) const {
        return plain ? consumer::open(plain, queue, options)
                     : recovering.open_consumer(queue, options);
    }
    asio::awaitable<broker_facts> facts() const {
        if (plain)
            co_return plain.shared().core()->facts();
        co_return co_await broker_facts_of(recovering);
    }
    asio::awaitable<void> update_secret(std::string_view secret, std::string_view reason) const {
        return plain ? plain.update_secret(secret, reason)
                     : recovering.update_secret(secret, reason);
    }
    void close() const {
        plain ? plain.close(asio::detached) : close_at_once(recovering, asio::detached);
    }
};

/// The pool does not close a connection as idle while code outside the pool holds a pointer to it.
using connection_ptr = std::shared_ptr<pooled_connection>;

struct pooled_channel {
    channel handle = {};
    connection_ptr connection = {};
};

} // namespace taskwire::tools

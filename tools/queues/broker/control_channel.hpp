#pragma once

#include <common/io/async_mutex.hpp>
#include <common/io/wake_up.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/connection_pool.hpp>
#include <queues/broker/timed_declare.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools {

/// One channel that a tool shares between confirmed publishes and requests. It opens when it is
/// needed, and again after a loss.
///
/// A request that the broker refuses closes the channel, and its outstanding confirms are lost. So
/// a request waits for all confirms, and then has the channel to itself.
/// *Lifetimes*: it must outlive its coroutines; the pool is borrowed.
/// *Thread safety*: none; everything on the strand.
/// *Errors*: throws taskwire::error if the broker cannot be reached, or refuses a request.
class control_channel {
  public:
    explicit control_channel(connection_pool& pool, purpose use = purpose::control)
        : pool_(pool), use_(use), confirmed_(pool.executor()) {}

    connection_pool& pool() const { return pool_; }
    const connect_options& broker() const { return pool_.broker(); }
    const std::string& login() const { return pool_.user(use_); }

    /// Publishes to `queue`, and waits for the outcome. Only the outcome `confirmed` guarantees
    /// that the queue has the message.
    asio::awaitable<publish_outcome> publish(std::string_view queue, const message_copy& copy,
                                             std::string_view body);
    asio::awaitable<publish_outcome>
    publish(std::string_view queue, spec::basic::properties properties, std::string_view body);

    /// ready(), this publish() and drain() send many messages in order; make no request meanwhile.
    /// ready() waits until a message can be sent, publish() passes the message's outcome to `done`,
    /// and drain() waits for all outcomes.
    asio::awaitable<void> ready();
    void publish(std::string_view queue, const spec::basic::properties& properties,
                 std::string_view body, std::function<void(const publish_outcome&)> done);
    asio::awaitable<void> drain();

    template <class Method>
    asio::awaitable<reply<Method>> request(Method method) {
        const async_mutex::guard turn = co_await open_alone();
        try {
            co_return co_await publisher_.request(method);
        } catch (...) {
            publisher_ = {}; // the failure has closed the channel
            throw;
        }
    }
    asio::awaitable<reply<spec::queue::declare>> declare(timed_declare declaration);
    /// Fetches up to `count_max` messages of a queue. Acknowledges those for which `should_take`
    /// returns true, and requeues the others. Returns the oldest, once the broker has processed the
    /// acks and nacks.
    asio::awaitable<got> get(std::string_view queue,
                             std::function<bool(const delivery&)> should_take,
                             std::size_t count_max = 1);
    asio::awaitable<broker_facts> facts();

    /// A callback for when the broker's queue limit is reached. It deletes a queue that the tool
    /// can do without, and returns false if there is no such queue.
    using queue_reclaimer = std::function<asio::awaitable<bool>()>;
    void on_queue_limit(queue_reclaimer reclaim) { reclaim_ = std::move(reclaim); }
    const queue_reclaimer& reclaimer() const { return reclaim_; }
    /// Call this if further channels will be opened on the connection. A spare channel is then
    /// opened before the first publish, to detect a channel limit early. Exceeding the limit later
    /// would close the connection, and unconfirmed messages would be sent twice.
    void expect_side_channels() { must_try_side_channel_ = true; }

    /// True if the broker has stopped reading from the connection: a memory or disk alarm.
    bool is_blocked() const { return pool_.is_blocked(use_); }
    /// True while a published message awaits its confirm. No request is sent until the confirm
    /// arrives.
    bool awaits_confirm() const { return publishing_count_ > 0; }
    bool is_busy() const { return awaits_confirm() || turns_.is_locked(); }
    /// True if the last attempt to open the channel failed at a channel limit.
    bool lacks_channel() const { return lacks_channel_; }
    /// Closes the channel until it is needed again.
    void release() { publisher_ = {}; }
    /// Closes the channel and its connection until they are needed again.
    asio::awaitable<void> disconnect();
    /// Closes the channel and its connection permanently, without waiting for the broker.
    void close();

  private:
    bool is_open() const;
    bool is_current() const { return publisher_ && pool_.is_current(use_, connection_.lock()); }
    asio::awaitable<async_mutex::guard> open_alone();
    asio::awaitable<void> open();

    connection_pool& pool_;
    purpose use_;
    publisher publisher_;                         // null while there is no channel
    std::weak_ptr<pooled_connection> connection_; // the connection of the channel
    std::uint64_t generation_ = 0;                // changes with each new channel
    queue_reclaimer reclaim_;
    /// From this time on, a channel that has received a nack is replaced.
    std::chrono::steady_clock::time_point replaceable_at_;

    async_mutex turns_;
    wake_up confirmed_;
    std::size_t publishing_count_ = 0;
    bool has_nacked_ = false; // the current channel has received a nack
    bool lacks_channel_ = false;
    bool must_try_side_channel_ = false;
};

} // namespace taskwire::tools

#pragma once

#include <commands/worker/connections.hpp>
#include <commands/worker/intake/ack_sender.hpp>
#include <commands/worker/intake/delivery_sink.hpp>
#include <commands/worker/scheduler/actions.hpp>
#include <commands/worker/work_queue.hpp>
#include <common/task_format/queue_counts.hpp>

#include <taskwire/client.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

namespace taskwire::tools::worker {

/// Executes the scheduler's polls and fetches for one queue. Each queue has its own channel for
/// these requests, so a request that hangs or is refused affects no other queue. The channel
/// belongs to a consumer, which is paused except during a fetch that uses the consumer.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class fetcher {
  public:
    /// `on_failed` gets the errors that concern this queue, but not those of a lost connection.
    fetcher(connections& pool, work_queue& queue, std::size_t number, const delivery_sink& sink,
            const in_flight& deliveries, ack_sender& acks,
            std::function<void(const error&)> on_failed)
        : pool_(pool),
          queue_(queue),
          sink_(sink),
          deliveries_(deliveries),
          acks_(acks),
          on_failed_(std::move(on_failed)),
          origin_{.queue = number} {}

    /// Returns the queue's counts, or nothing if the request has failed.
    asio::awaitable<std::optional<queue_counts>> poll();
    /// Returns how many tasks are left in the queue, or nothing if the broker has reported no
    /// count.
    asio::awaitable<std::optional<std::uint32_t>> fetch(scheduling::action::fetch request);
    /// Probes a queue that may have no leader, and returns false if the probe fails. Also releases
    /// the fetcher's channel, which is not needed while the queue has a consumer.
    asio::awaitable<bool> prepare_consumer();
    /// Closes the channel. Call it after the last acknowledgement. Ignores errors.
    asio::awaitable<void> close();

  private:
    asio::awaitable<consumer> usual_channel();
    asio::awaitable<std::optional<std::uint32_t>> probe();
    template <class Channel>
    asio::awaitable<std::uint32_t> get(Channel source, scheduling::origin origin);
    asio::awaitable<void> consume(std::size_t count);
    asio::awaitable<void> receive(consumer source, scheduling::origin origin, std::size_t count);
    scheduling::origin new_origin(bool is_probe = false) {
        return {origin_.queue, {}, ++channel_count_, is_probe};
    }
    void report(const error& fault) const;
    void forget_closed_channel() const;

    connections& pool_;
    work_queue& queue_;
    const delivery_sink& sink_;
    const in_flight& deliveries_;
    ack_sender& acks_;
    std::function<void(const error&)> on_failed_;
    consumer channel_;
    scheduling::origin origin_; // identifies channel_ to the scheduler
    std::uint64_t channel_count_ = 0;
    bool has_consumed_ = false;
    bool is_closed_ = false;
};

} // namespace taskwire::tools::worker

#pragma once

#include <commands/worker/intake/delivery_sink.hpp>
#include <commands/worker/work_queue.hpp>
#include <common/io/wake_up.hpp>

#include <taskwire/client.hpp>
#include <taskwire/proto/subscription.hpp>

#include <asio/cancellation_signal.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools::worker {

/// If the broker has refused the consumer arguments, clears them and returns true, so that the
/// caller tries again. Classic queues of RabbitMQ 4.3 refuse x-consumer-timeout, and do not need
/// it. Older nodes ignore that argument, so the first refusal can also come after a reconnect.
bool drop_arguments(work_queue& queue, const error& refusal, bool had_arguments);

/// Asks on the consumer's channel whether the queue is empty. While the queue has messages, one can
/// be in transit to a consumer with credit. After one empty answer, the last message may still be
/// in transit, but it arrives before the next answer. So a cancel is safe after two empty answers
/// in a row. *Errors*: throws taskwire::error.
asio::awaitable<bool> is_empty_for(consumer source, std::string queue);

/// One of the scheduler's consumers. From `subscribe` to `cancel` it keeps a consumer on the
/// broker, and starts a new one on a new channel after each interruption.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_consumer {
  public:
    struct handlers {
        /// The consumer's deliveries can no longer be acknowledged, and will be redelivered.
        std::function<void(const error&)> on_taken_back;
        /// Called for each try while the queue is unavailable.
        std::function<void(const error&)> on_unavailable;
        std::function<void()> on_open;
        std::function<void()> on_cancelling;
        /// The consumer cannot continue; the error is 404 if the queue was deleted. on_unsubscribed
        /// follows.
        std::function<void(const error&)> on_failed;
        std::function<void()> on_unsubscribed;
        /// See the scheduler's functions of these names.
        std::function<bool()> has_credit;
        std::function<bool()> awaits_deliveries;
        /// Set if other queues share the connection, because a consume or a cancel on a queue
        /// without a leader closes the connection. See fetcher::prepare_consumer.
        std::function<asio::awaitable<bool>()> check_leader = {};
    };

    queue_consumer(const strand& executor, connections& pool, work_queue& queue,
                   scheduling::origin origin, const delivery_sink& sink, on_cancel cancel_policy,
                   handlers report);
    queue_consumer(const queue_consumer&) = delete;
    queue_consumer& operator=(const queue_consumer&) = delete;
    ~queue_consumer() = default;

    /// run() must follow.
    void subscribe(std::size_t prefetch);
    /// Registers the consumer ahead of run(), so that the worker's start can wait for the
    /// registration. Safe to repeat. A cancelled consumer gives up its channel at once, because the
    /// worker may be short of channels. *Errors*: throws taskwire::error.
    asio::awaitable<void> prepare();
    /// Passes deliveries to the sink until the consumer is cancelled or has failed.
    asio::awaitable<void> run();
    /// Cancels the consumer. Deliveries in flight still go to the sink. See action::cancel.
    void cancel(bool awaits_quiet);
    /// From now on the consumer ends at an interruption, instead of recovering.
    void on_draining() { may_recover_ = false; }
    /// During a drain a cancelled consumer keeps its channel for close(). After release(), the
    /// channel closes once its last delivery is settled.
    void release();
    /// Closes the channel. Call it after the last acknowledgement. Ignores errors.
    asio::awaitable<void> close();

    std::size_t queue() const { return origin_.queue; }
    bool is_wanted() const { return subscription_.wants(aim::consume); }
    bool is_open() const { return subscription_.is(state::consuming); }
    bool is_running() const { return is_running_; }
    /// The answer comes after all earlier deliveries to this consumer.
    /// *Errors*: throws taskwire::error; if the queue is gone, the error also ends the consumer.
    asio::awaitable<queue_counts> read_counts() const;

  private:
    using aim = proto::subscription::aim;
    using state = proto::subscription::state;

    asio::awaitable<void> open();
    asio::awaitable<error> read();
    asio::awaitable<void> recover(error interruption);
    asio::awaitable<void> open_when_available();
    asio::awaitable<bool> pause_after(proto::interruption reason);
    asio::awaitable<void> cancel_when_quiet(std::uint64_t generation);
    void send_cancel();

    strand strand_;
    connections& pool_;
    work_queue& queue_;
    scheduling::origin origin_;
    const delivery_sink& sink_;
    handlers report_;
    consumer_options options_;
    consumer consumer_;
    proto::subscription subscription_;
    wake_up cancelled_;
    asio::cancellation_signal abort_prepare_;
    std::uint64_t generation_ = 0; // incremented whenever consumer_ is opened
    bool has_arguments_ = false;   // whether consumer_ was opened with arguments
    bool awaits_quiet_ = false;
    bool may_recover_ = true;
    bool is_running_ = false;
};

} // namespace taskwire::tools::worker

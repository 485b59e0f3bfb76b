#pragma once

#include <scheduler/channels.hpp>
#include <io/wake_up.hpp>
#include <worker/work_queue.hpp>

#include <taskwire/client.hpp>
#include <taskwire/proto/subscription.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools::worker {

/// A worker's consumer. Its life is a proto::subscription, as that of the library's consumer; but
/// it takes another channel each time that it consumes, so that it can lend the one that it has,
/// and it tells the desk of each interruption. Its owner always waits for the next delivery of
/// source(), so that it notices the end of the channel at once, and then calls go_on_after().
/// *Lifetimes*: it must outlive its coroutines; the queue is borrowed.
/// *Thread safety*: none; everything on the connection's strand.
class intake {
  public:
    struct handlers {
        /// Deliveries can no longer be acknowledged, and will be delivered again.
        std::function<void(const error&)> on_overdue;
        /// The queue is away; the intake goes on asking for it.
        std::function<void(const error&)> on_away;
        std::function<void()> on_back; // the queue, after on_away
        std::function<void(scheduling::channel_phase)> on_phase;
        /// How many tasks were put back into the queue until now; nothing while one is on its way
        /// there. Called only after pause(), which must be called again when all are back.
        std::function<std::optional<std::uint64_t>()> returned_count = {};
    };

    intake(const strand& executor, work_queue& queue, const consumer_options& how, handlers tell);
    intake(const intake&) = delete;
    intake& operator=(const intake&) = delete;
    ~intake() = default;

    /// Opens the channel and consumes, unless it is paused or has done so. The consumer survives an
    /// outage of the connection.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<void> open(client on);
    void on_delivery() { life_.shorten_pause(); }
    /// Returns nothing once it consumes again; else why no more deliveries will come, which is 404
    /// if the queue was deleted.
    asio::awaitable<std::optional<error>> go_on_after(error why);

    /// Cancels the consumer. Deliveries in flight are still passed on.
    void cancel() { aim_for(aim::end); }
    /// The same, until resume(). A quorum queue counts a delivery that crosses with the cancel as a
    /// failed one: so, unless the prefetch is used up, it first waits for what the broker has for
    /// it, and for the tasks that are put back.
    void pause(bool is_full);
    /// Consumes on another channel: the deliveries until now must be settled.
    void resume(std::size_t prefetch_count);
    bool is_paused() const { return life_.wants(aim::rest); }
    bool is_open() const { return life_.is(state::consuming); }
    /// True if no delivery is on its way here, and none will be until resume().
    bool is_at_rest() const { return life_.is_at_rest(); }

    /// To settle deliveries later, whatever becomes of this intake.
    const consumer& source() const { return consumer_; }

    /// True if the queue has no ready messages. The answer comes after all earlier deliveries to
    /// this channel: on one channel the broker keeps the order.
    /// *Errors*: throws taskwire::error; if the queue is gone, that closes the channel.
    asio::awaitable<bool> is_queue_empty() const;

    /// Closes the channel, after all acknowledgements. Ignores errors.
    asio::awaitable<void> close();

  private:
    using aim = proto::subscription::aim;
    using state = proto::subscription::state;

    void become(state next);
    scheduling::channel_phase phase() const;
    asio::awaitable<void> consume();
    void aim_for(aim next);
    void cancel_consumer();
    void cancel_when_quiet(int asked = 1, std::optional<std::uint64_t> quiet_before = {});
    bool drops_arguments(const error& refusal);
    asio::awaitable<std::optional<error>> consume_when_there();
    asio::awaitable<bool> outlives(proto::interruption why);

    handlers tell_;
    client client_;
    work_queue& queue_;
    consumer_options options_;
    table arguments_; // options_ refer to them
    consumer consumer_;
    wake_up changed_; // the aim
    proto::subscription life_;
    bool awaits_quiet_ = false; // to cancel then
};

} // namespace taskwire::tools::worker

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include <taskwire/detail/loop/client_thread.hpp>
#include <taskwire/detail/recovery/client_core.hpp>

namespace taskwire::detail {

/// The consumers of a `loop_client`. Each hands the loop one small batch of deliveries at a time.
/// The rest stays in its `consumer_core`, whose limits therefore hold while the loop is stalled.
///
/// *Thread safety*: only on the strand.
class loop_consumers {
  public:
    static constexpr std::size_t batch_count_max = 128;
    /// A batch ends with the delivery that reaches this size.
    static constexpr std::size_t batch_bytes_max = std::size_t{1} << 20U;

    struct handlers {
        std::function<void(delivery&&)> on_delivery; ///< runs on the loop's thread
        std::function<void(const failure&)> on_end;  ///< runs on the strand, after all deliveries
    };

    /// `on_committed` is called whenever a wait for a commit has ended; see `prepare_disconnect`.
    loop_consumers(client_core& client, client_thread& thread, std::function<void()> on_committed)
        : client_(client), thread_(thread), on_committed_(std::move(on_committed)) {}

    void add(std::uint64_t number, std::shared_ptr<consumer_core> core, handlers program);
    void cancel(std::uint64_t number, close_callback done);
    /// Cancels consumers before the client closes. A consumer with a large prefetch is kept,
    /// because the client needs its subscription to make a quorum queue commit the last
    /// acknowledgements.
    void cancel_dispensable();
    /// Returns false while a cancelled consumer waits for the commit of its acknowledgements.
    bool prepare_disconnect();

    /// Records that the program gets a delivery from this channel.
    void record_origin(proto::channel_id channel);
    /// True if a delivery from this channel belongs to another client.
    bool is_foreign(proto::channel_id channel) const;

    /// `Method` is basic.ack, basic.nack or basic.reject.
    template <class Method>
    void settle(proto::channel_id channel, const Method& method) {
        const auto found = by_epoch_.find(channel.epoch);
        if (found == by_epoch_.end()) { // the delivery is stale, or from basic.get
            client_.settle(channel, method);
        } else {
            found->second->core->settle(channel, method);
            remove_if_finished(*found->second);
        }
    }

  private:
    struct entry {
        std::uint64_t number = 0;
        std::shared_ptr<consumer_core> core;
        handlers program;
        std::shared_ptr<channel_core> channel{}; ///< the channel of the last batch
        bool has_ended = false;
    };

    void await_delivery(entry& consumer);
    void follow_channel(entry& consumer);
    void hand_over(const entry& consumer, delivery message);
    void complete_batch(entry& consumer, std::size_t bytes);
    void end(entry& consumer, const failure& reason);
    void remove_if_finished(const entry& consumer);
    void close_after_commit(const std::shared_ptr<consumer_core>& core);

    client_core& client_;
    client_thread& thread_;
    std::function<void()> on_committed_;
    std::size_t commit_wait_count_ = 0;
    std::map<std::uint64_t, entry> consumers_; ///< by number
    std::map<std::uint64_t, entry*> by_epoch_; ///< by the epoch of `entry::channel`
    std::set<std::uint64_t> origins_; ///< the numbers of the connections that have delivered
};

} // namespace taskwire::detail

#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <taskwire/detail/handlers/handler_driver.hpp>
#include <taskwire/detail/loop/client_thread.hpp>
#include <taskwire/detail/recovery/client_core.hpp>
#include <taskwire/detail/session/channel_core.hpp>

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
        /// Runs on the strand, to report an exception from `on_delivery`.
        std::function<void(const failure&)> on_exception;
        std::optional<run_options> retries; ///< if set, a delivery whose callback throws is settled
    };

    loop_consumers(client_core& client, client_thread& thread) : client_(client), thread_(thread) {}

    void add(std::uint64_t number, std::shared_ptr<consumer_core> core, handlers program);
    /// Null if the consumer is not open yet, or is finished.
    consumer_core* find(std::uint64_t number) const;
    /// Like `find`, before a pause or a change of the prefetch. It marks the batch that the loop is
    /// working on as not seen yet, so that a stream does not deliver that batch again.
    consumer_core* prepare_change(std::uint64_t number);
    /// The program gets no further delivery. Any thread may call this.
    void stop_handing_over() { is_stopped_ = true; }
    /// See `consumer_core::wind_down`.
    void wind_down();
    /// Tells each consumer which of its deliveries have reached the program.
    void prepare_disconnect();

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
        bool is_no_ack = false;
        handlers program;
        std::shared_ptr<channel_core> channel{};      ///< the channel of the last batch
        std::atomic<std::uint64_t> last_seen_tag = 0; ///< on that channel; the loop writes it
        std::uint64_t finished_tag = 0; ///< `last_seen_tag` after the last whole batch
        bool has_ended = false;
        std::shared_ptr<handler_driver> driver; ///< only with `handlers::retries`
        // While a batch is in progress, only the loop's thread may use the following members.
        std::uint64_t failure_count = 0; ///< of the batch's first delivery
        bool has_ever_thrown = false;
        bool has_thrown = false; ///< the rest of the batch then goes back to the strand
        std::vector<delivery> unstarted;
    };

    void await_delivery(entry& consumer);
    void await_call(entry& consumer);
    void start_batch(entry& consumer, delivery first);
    void follow_channel(entry& consumer);
    void hand_over(entry& consumer, delivery message);
    void call_program(entry& consumer, delivery&& message);
    void complete_batch(entry& consumer, std::size_t bytes);
    void end(entry& consumer, const failure& reason);
    void remove_if_finished(const entry& consumer);

    // loop_consumers_failing.cpp
    void call_and_rethrow(entry& consumer, delivery&& message);
    void report_if_unsettled(delivery_id message, const std::string& cause);
    void call_and_catch(entry& consumer, delivery&& message);
    entry* holder_of(delivery_id message) const;

    client_core& client_;
    client_thread& thread_;
    std::atomic<bool> is_stopped_ = false;
    std::map<std::uint64_t, entry> consumers_; ///< by number
    std::map<std::uint64_t, entry*> by_epoch_; ///< by the epoch of `entry::channel`
    std::set<std::uint64_t> origins_; ///< the numbers of the connections that have delivered
};

} // namespace taskwire::detail

#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <taskwire/enum_name.hpp>
#include <taskwire/frame.hpp>
#include <taskwire/proto/ack_pace.hpp>
#include <taskwire/proto/commit_wait.hpp>
#include <taskwire/proto/delayed_acks.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/proto/ledger.hpp>
#include <taskwire/proto/legality.hpp>
#include <taskwire/proto/message_head.hpp>
#include <taskwire/proto/options.hpp>
#include <taskwire/proto/pending_settlements.hpp>
#include <taskwire/proto/unconfirmed.hpp>

namespace taskwire::proto {

/// A message that is being put together from its method, header and body frames.
///
/// While all frames are in the input buffer nothing is copied; `spill()` copies them to memory of
/// their own before the buffer is reused. A body in several frames is copied once; the frames of a
/// large one can be received into its memory: see `lend_body`.
/// *Errors*: `add_*` return the reply code for the fault, or 0.
/// *Source*: AMQP 0-9-1, 4.2.6.
class assembly {
  public:
    bool active() const { return active_; }
    method_id method() const { return method_; }
    std::string_view arguments() const { return arguments_; }
    const content& message() const { return message_; }

    void begin(method_id method, std::string_view arguments);
    [[nodiscard]] reply_code add_header(std::string_view payload, const connection_options& limits);
    [[nodiscard]] reply_code add_body(std::string_view payload, block_pool* pool = nullptr);
    /// True when header and whole body are there.
    bool complete() const { return header_seen_ && received_ == body_size_; }
    void end() { active_ = false; }
    void spill();

    /// May a body frame with a payload of that size come next?
    bool admits_body(std::size_t payload_size) const {
        return active_ && header_seen_ && payload_size <= body_size_ - received_;
    }
    /// Bytes of the body that were copied to memory of its own.
    std::size_t body_size() const { return body_owned_.size(); }
    /// Bytes of memory for a body of which `size` bytes have come: never more than the whole body
    /// needs, and at most twice `size` or, below a mebibyte, 64 times.
    std::size_t room_for(std::size_t size) const;
    /// After the header: takes a spare block for the whole body, if the pool has one.
    void take_spare_block(block_pool& pool);
    /// True if the whole body fits into the memory that it has already.
    bool has_room() const { return body_size_ <= body_owned_.capacity(); }
    /// Lends the body's memory, with the part of the body that has come.
    byte_buffer lend_body() { return std::exchange(body_owned_, {}); }
    /// Takes the memory back, with one more frame's payload in it.
    void add_lent_body(byte_buffer body, std::size_t payload_size);

  private:
    void read_own_properties();
    void note_own_body();

    bool active_ = false;
    bool header_seen_ = false;
    method_id method_{};
    std::size_t body_size_ = 0;
    std::size_t received_ = 0;
    std::string_view arguments_;
    content message_;
    std::string arguments_owned_;
    std::string properties_owned_;
    byte_buffer body_owned_;
};

/// A request that waits for its reply, or to be sent.
struct pending_request {
    request_id id = 0;
    method_id method{};
    std::string arguments;
    bool sent = false;
    time_point sent_at{};
};

/// What a channel promises for publishes and acknowledgements. Any mode but `plain` is final.
enum class channel_mode { plain, confirm, transaction };
std::string_view name_of(taskwire::detail::name_tag, channel_mode value);

/// What a close does for settlements that a quorum queue may hold back, while the channel still has
/// a consumer. See `pending_settlements`.
enum class close_barrier {
    cancel, ///< cancels it, so a standby consumer takes over before the channel has closed
    /// Subscribes a second time. This is only for a queue with a single active consumer, where the
    /// new consumer joins the waiting list.
    standby,
    none, ///< waits for `commit_wait::commit_time`
};
std::string_view name_of(taskwire::detail::name_tag, close_barrier value);

/// All that the machine knows of one channel.
class channel {
  public:
    explicit channel(channel_id who) : id(who) {}

    channel_id id;
    channel_state state = channel_state::opening;
    /// Requests in order; only the front one can have been sent.
    ring<pending_request> requests;
    assembly incoming;
    close_reason reason; ///< when closing or dying

    channel_mode mode = channel_mode::plain;
    bool flow_active = true;
    bool recovering = false;  ///< basic.recover was sent, recover-ok is due
    bool reported = false;    ///< channel_closed was polled, the number is not free yet
    bool is_flushing = false; ///< it must close before the connection: see flush_channels
    bool requeues_after_consume_ok = false; ///< see connection::requeue_unseen
    bool is_quorum_possible = true;
    close_barrier barrier = close_barrier::cancel;
    unconfirmed_publishes unconfirmed;
    ledger unacknowledged;
    pending_settlements pending;
    delayed_acks delayed;
    ack_pace pace;
    std::string held_settlements; ///< as frames: see must_hold_settlements
    /// When its last settlement or basic.consume was written; `never` while one waits for that.
    time_point active_at = time_point::min();
    /// The same for its last settlement that was no requeue.
    time_point acknowledged_at = time_point::min();

    bool accepts_commands() const {
        return state == channel_state::open || state == channel_state::opening ||
               state == channel_state::reopening;
    }

    bool has_uncommitted_settlements() const { return uncommitted_count_ != 0; }
    /// Does a request with that method wait for its reply, or to be sent?
    bool has_request(method_id method) const;
    /// Is the reply to that method due?
    bool awaits(method_id method) const {
        return !requests.empty() && requests.front().sent && requests.front().method == method;
    }
    /// From then on the queue is assumed to have handled all that the channel has sent.
    time_point quiet_at(time_point now) const {
        return std::min(active_at, now) + commit_wait::commit_time;
    }
    bool must_cancel_at_close() const {
        return barrier == close_barrier::cancel && pending.may_be_held_back();
    }
    /// An acknowledgement makes room for the next delivery. If it overtook a basic.cancel that
    /// waits its turn, the broker would deliver to a consumer that wants no more. In a transaction
    /// it makes room only when that is committed.
    bool must_hold_settlements() const {
        return requests.size() > 1 && mode != channel_mode::transaction && has_unsent_cancel();
    }

    /// A queued request would overtake a delayed acknowledgement, and in a transaction none is
    /// merged.
    bool may_delay_acks() const { return requests.empty() && mode != channel_mode::transaction; }

    /// Keeps track of a delivery that has arrived at `now`.
    void note_delivery(const spec::basic::deliver& method, time_point now);
    void note_got(bool no_ack, std::uint64_t delivery_tag);
    /// The broker takes back all unacknowledged deliveries, also those sent before recover-ok.
    void begin_recover();
    /// Adds a consumer, or removes it.
    void note_consumer(std::string_view consumer_tag, bool no_ack);
    void forget_consumer(std::string_view consumer_tag);
    bool has_consumer(std::string_view tag) const { return consumers_.contains(tag); }
    bool has_consumers() const { return !consumers_.empty(); }
    std::size_t used_prefetch() const { return unacknowledged.count_of(last_consumer_); }
    /// A basic.get or basic.consume for that queue is sent.
    void note_source(std::string_view queue);
    /// A message is published. A transaction's commit waits until the queues have its messages.
    void note_publish(const message_head& head) {
        if (mode != channel_mode::transaction &&
            (pending.queue().empty() || may_reach_source(head)))
            pending.on_publish();
    }
    /// The broker gets a settlement. In a transaction it passes that on only at the commit.
    void count_settlement() {
        if (mode == channel_mode::transaction)
            ++uncommitted_count_;
        else
            pending.on_settlement();
    }
    /// A basic.cancel is sent.
    void note_cancel(std::string_view consumer_tag);
    /// The tag of the newest consumer that is not being cancelled, if there is any.
    std::optional<std::string_view> newest_consumer() const;
    /// The broker has cancelled a consumer: its unacknowledged deliveries are stale from now on.
    /// Calls `each` with their tags.
    template <class Each>
    void revoke_consumer(std::string_view consumer_tag, Each&& each) {
        const auto found = consumers_.find(consumer_tag);
        if (found == consumers_.end())
            return;
        unacknowledged.settle_all_of(found->second.number, [&](std::uint64_t tag) {
            revoked_up_to_ = std::max(revoked_up_to_, tag);
            each(tag);
        });
        consumers_.erase(found);
    }
    /// After a rollback the deliveries settled in the transaction are unacknowledged again, and
    /// none belongs to a consumer any more. After a commit they stay settled.
    void end_transaction(bool is_rollback);

    /// Notes an ack, nack or reject.
    ///
    /// Tag 0 with `multiple` means all. It becomes the tag of the last delivery that we know, as
    /// the broker would also settle those on their way to us. It stays 0 when there is none.
    /// The broker refuses a settled tag, so with `multiple` that becomes the last unsettled one
    /// before it.
    /// *Errors*: unknown_delivery_tag; stale_delivery when the tag may have been revoked. An error
    /// changes nothing.
    [[nodiscard]] std::error_code settle_delivery(std::uint64_t& delivery_tag, bool multiple);

  private:
    bool has_unsent_cancel() const;
    bool may_reach_source(const message_head& head) const;

    struct consumer {
        std::uint32_t number = 0; ///< never used again, unlike a consumer tag
        bool no_ack = false;
        bool is_cancelled = false; ///< its cancel-ok is due
    };

    void note_barrier();
    void note_settled(ledger::range tags);

    std::map<std::string, consumer, std::less<>> consumers_;
    std::uint32_t last_consumer_ = 0;
    std::uint64_t last_tag_ = 0;      ///< of any delivery, also without acknowledgement
    std::uint64_t revoked_up_to_ = 0; ///< the highest tag that was revoked
    std::vector<std::uint64_t> settled_in_transaction_;
    std::uint64_t uncommitted_count_ = 0; ///< settlements in the present transaction
};

} // namespace taskwire::proto

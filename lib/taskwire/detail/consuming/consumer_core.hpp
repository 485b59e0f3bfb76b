#pragma once

#include <atomic>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/consumer_options.hpp>
#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/handle.hpp>
#include <taskwire/detail/async/waiters.hpp>
#include <taskwire/detail/consuming/consumer_ending.hpp>
#include <taskwire/detail/consuming/consumer_listener.hpp>
#include <taskwire/detail/consuming/consumer_need.hpp>
#include <taskwire/detail/session/connection_core.hpp>
#include <taskwire/message.hpp>
#include <taskwire/proto/stream_position.hpp>
#include <taskwire/proto/subscription.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire::detail {

class delivery_saver;

/// The queue and the options of a consumer, with their bytes.
struct consumer_request {
    consumer_request(std::string_view from, const consumer_options& with)
        : queue(from),
          consumer_tag(with.consumer_tag),
          arguments(with.arguments),
          failed_queue(with.failed_queue),
          options(with) {
        options.consumer_tag = {};
        options.arguments = {};
        options.failed_queue = {};
    }
    /// Why the options are invalid; empty if they are valid.
    failure refusal() const;

    std::string queue;
    std::string consumer_tag;
    table arguments;
    std::string failed_queue;
    consumer_options options; ///< without the three fields that are stored above
};

/// The deliveries of one consumer that wait to be taken, and the handlers that wait for one.
///
/// The consumer ends when its channel closes, unless it belongs to a client, which starts it again
/// on another channel.
/// *Thread safety*: only on the strand.
class consumer_core : public std::enable_shared_from_this<consumer_core> {
  public:
    consumer_core(completion_queue& queue, consumer_request what)
        : queue_(queue.shared_from_this()),
          what_(std::move(what)),
          again_(queue.get_strand()),
          life_(rules()) {}

    const strand& get_strand() const { return queue_->get_strand(); }
    completion_queue& queue() const { return *queue_; }
    const std::string& queue_name() const { return what_.queue; }
    const std::string& consumer_tag() const { return consumer_tag_; }
    /// For the program: the tag of the present or last subscription. Fails once it has ended.
    void report_tag(callback<const failure&, std::string> done) const {
        done(ended_, consumer_tag_.empty() ? replaced_tag_ : consumer_tag_);
    }
    /// No delivery will come any more.
    bool has_ended() const { return static_cast<bool>(ended_); }
    /// True if the consumer has ended, or has been asked to stop.
    bool is_ending() const { return ended_ || life_.wants(aim::end); }
    const failure& ended() const { return ended_; }
    const final_reason& why_ended() const { return why_ended_; }
    const consumer_options& options() const { return what_.options; }
    const declared_queue& declared() const { return declared_; }
    bool has_free_requeue() const;
    /// The present channel, or else the last one.
    const std::shared_ptr<channel_core>& channel() const { return channel_; }

    consumer_listener& listener() { return listener_; }
    /// The program is in `run`, which settles every delivery that it takes.
    void set_run(bool is_run) { is_run_ = is_run; }
    bool is_run() const { return is_run_; }
    /// Announces that a drain or a close has been posted to the strand. Any thread may call this
    /// function and the next.
    void request_end() { is_end_requested_ = true; }
    const std::atomic<bool>& is_end_requested() const { return is_end_requested_; }

    /// Starts, or starts again, on an open channel: qos, then consume.
    void start(std::shared_ptr<channel_core> channel, operation_id operation, close_callback done);
    /// Starts on a channel that has other users.
    void join(std::shared_ptr<channel_core> channel, operation_id operation, close_callback done);
    /// The callbacks of the client that owns this consumer. The client starts the consumer again
    /// after a connection loss, or after a late acknowledgement has closed its channel.
    struct keeper {
        std::function<void()> on_begun; ///< the first basic.consume goes out
        std::function<void(consumer_need)> restore;
        std::function<void()> on_ended;
        /// Sends the program's requests, so that the client can restore what they declare.
        std::function<void(channel_core&, proto::encoded_method, operation_id, reply_callback)>
            send_request{};
        const proto::topology* topology = nullptr;
        std::chrono::milliseconds retry_refused_for{0};
    };
    void keep(keeper by) {
        keeper_ = std::move(by);
        life_ = proto::subscription{rules()};
        belongs_to_client_ = true;
    }
    bool belongs_to_client() const { return belongs_to_client_; }
    /// Handles a refused basic.consume. If the refusal may be temporary, the consumer asks for
    /// another channel after a pause. If its queue is gone and may be declared again, it asks the
    /// client to do that. Returns false if the refusal is final, or has lasted for too long.
    bool outlasts(const close_reason& refusal);
    /// True if basic.consume was refused only because it gave a stream offset for a queue that is
    /// no stream. The consumer omits the offset on its next channel.
    bool was_no_stream(const close_reason& refusal) { return position_.refused(refusal); }
    /// Call it if the consumer's first start was refused: the next start has no stream position to
    /// resume from.
    void forget_position() { position_ = {}; }
    /// Its queue was deleted, and the client declares and binds it again.
    void on_queue_renewed();
    /// The broker may have counted it among the queue's consumers.
    bool has_begun() const { return has_begun_; }
    /// A server-named queue has another name on the new connection.
    void rename_queue(std::string name) { what_.queue = std::move(name); }

    bool has_ready() const { return !ready_.empty() && !is_holding_; }
    /// The first delivery that waits.
    delivery take();
    /// Undoes `take`. The messages must be in order.
    void take_back(std::vector<delivery> messages, bool were_seen);
    const proto::ring<delivery>& ready() const { return ready_; }
    std::size_t ready_bytes() const { return ready_bytes_; }
    bool is_holding() const { return is_holding_; }
    /// Allows `count` deliveries to wait, even if that exceeds the limits on their number and
    /// bytes.
    void reserve(std::size_t count) { reserved_count_ = std::max(reserved_count_, count); }
    bool is_prefetch_used_up() const;
    void next(operation_id operation, delivery_callback done);
    /// Calls back without a delivery when none has come within `longest`.
    void next_within(duration longest, operation_id operation, optional_delivery_callback done);
    /// The program waits for a delivery through the listener, and not with `next`.
    void set_awaited(bool is_awaited);
    /// Has that delivery come on the present channel?
    bool has_received(delivery_id message) const;
    /// Is that delivery settled, being saved, or taken back by the broker?
    bool is_stale(delivery_id which) const;
    /// False if the delivery certainly comes from no stream.
    bool may_be_from_stream(bool is_redelivered) const;
    bool is_certainly_stream() const { return position_.is_certain(what_.arguments); }
    /// Asks the broker whether the queue is a stream. Calls back with or without an answer.
    void probe_queue_type(operation_id operation, close_callback done);
    /// Method: ack, nack or reject.
    template <class Method>
    settle_result settle(proto::channel_id where, const Method& method);
    /// Acknowledges the deliveries of a handler that has returned, and warns if the broker has
    /// already taken one back. With `is_urgent`, the frames are written at once.
    void acknowledge(delivery_span batch, bool is_urgent);
    /// The deliveries of the present channel that nobody has settled yet.
    std::size_t unsettled_count() const;
    /// True if the consumer may have to save messages before the default delivery limit discards
    /// them.
    bool may_save() const;
    /// From now on it hands nothing over during a `delivery_hold`.
    void follow_holds();
    bool names_failed_queue() const { return !what_.failed_queue.empty(); }
    /// A server-named, exclusive or auto-delete queue, as far as the client knows.
    bool has_temporary_queue() const;
    /// See `delivery_saver`.
    bool cannot_requeue(delivery_id message) const;
    void move_to_failed_queue(delivery message, const std::string& cause,
                              std::uint64_t attempt_count, callback<const delivery&> on_refused);
    void request(proto::encoded_method method, operation_id operation, reply_callback done);
    /// basic.cancel; deliveries that are here already can still be taken.
    void stop(operation_id operation, close_callback done);
    /// Call it after `stop` to end without waiting for basic.cancel-ok. Deliveries that still
    /// arrive are requeued.
    void stop_waiting_for_cancel();
    /// Pauses or resumes.
    void aim_for(proto::subscription::aim next, operation_id operation, close_callback done);
    void set_prefetch(std::uint16_t count, operation_id operation, close_callback done);
    /// Like `set_prefetch`, for a prefetch that is used up. A new prefetch needs a new
    /// subscription. If the queue has a single active consumer, cancelling the old subscription
    /// would activate a standby while this consumer is still working. So the old subscription stays
    /// until all deliveries are finished, or until the new one gets a delivery, which proves that
    /// the queue has no single active consumer.
    void raise_prefetch(std::uint16_t count);
    /// True from `raise_prefetch` until the broker has confirmed the new subscription.
    bool is_raising_prefetch() const { return is_raising_prefetch_; }
    bool has_two_subscriptions() const { return !replaced_tag_.empty(); }
    bool is_subscribed_as(std::string_view tag) const {
        return tag == consumer_tag_ || (keeps_replaced_ && tag == replaced_tag_);
    }
    /// Subscribes again if `may_overlap`, so that the deliveries that are unsettled now no longer
    /// count against the prefetch.
    void renew_prefetch();
    /// Does the broker send so many deliveries without an acknowledgement?
    bool prefetches(std::uint16_t count) const;
    /// May a second basic.consume precede the basic.cancel of the first?
    bool may_overlap() const;
    std::optional<std::chrono::milliseconds> consumer_timeout() const;

    /// Prepares for a later close by cancelling the subscription now, unless the close needs it;
    /// see `consumer_ending::may_cancel_early`.
    void wind_down();
    /// Corrects which deliveries the program has seen. It is for an owner that takes deliveries
    /// before the program gets them.
    void set_last_seen_tag(std::uint64_t tag) { tags_.seen = tag; }
    /// Takes no further deliveries, like `stop`. If a cancel would disturb the order of the
    /// messages, the consumer stays subscribed until its channel closes.
    void stop_for_drain(close_callback done);
    /// True if the consumer has ended but is still subscribed. A requeued message would only come
    /// back to it, so unsettled deliveries are left for the channel's close to return.
    bool leaves_requeues_to_close() const { return ended_ && life_.is(state::consuming); }
    /// Returns a delivery that was taken, but that no handler has seen.
    void give_back(const delivery& message);
    /// Returns a delivery whose handler will never finish.
    void return_unfinished(delivery_id message, bool is_redelivered);
    /// Deals with the deliveries that the program has not taken.
    void on_channel_closing();
    /// Closes the channel.
    void close(operation_id operation, close_callback done);
    void limit_commit_wait(time_point deadline) const;
    /// The last handle is gone.
    void release(std::shared_ptr<void> held);
    void cancel(operation_id operation);
    /// Ends the consumer permanently: it will not be started on another channel.
    void end(failure why);
    /// Drops waiting handlers uncalled: the io_context is being destroyed.
    void abandon();

    void on_delivery(const proto::event::delivery& delivery);
    void on_cancelled_by_broker(std::string_view tag);
    void on_closed();

  private:
    using aim = proto::subscription::aim;
    using state = proto::subscription::state;

    /// The last delivery of each kind on the present channel; 0 if there is none.
    struct last_tags {
        std::uint64_t received = 0;
        std::uint64_t seen = 0; ///< taken by the program
        /// `seen` at the last call of pause, resume or set_prefetch.
        std::uint64_t seen_at_change = 0;
        std::uint64_t counted = 0;      ///< see `has_counted_attempts`
        std::uint64_t last_attempt = 0; ///< see `declared_queue::is_last_attempt`
        std::uint64_t range_end = 0;    ///< the highest of a settlement with `multiple`
    };
    struct overflow_state {
        failure reason;        ///< the consumer ends with this; empty if it was ending anyway
        std::size_t bytes = 0; ///< of the deliveries that it has kept beyond its limits
    };
    /// What stays the same while a consumer is stalled.
    struct progress {
        delivery_id last_received;
        std::size_t unacknowledged_count = 0;
        friend bool operator==(const progress&, const progress&) = default;
    };
    struct stall_watch {
        asio::steady_timer timer;
        progress last_progress{};
        time_point stalled_at = never; ///< when it counts as stalled, unless it makes progress
        bool is_timer_armed = false;
        bool has_warned = false;
    };

    // consumer_buffer.cpp
    void drop_stale_deliveries();
    void overflow(bool is_too_many, std::size_t delivery_size);
    void pace();
    void let_input_go();

    // consumer_closing.cpp
    void close_channel(operation_id operation, close_callback done);
    consumer_ending ending() const;

    // consumer_interruptions.cpp
    bool outlives(proto::interruption why);
    void go_on_after(std::chrono::milliseconds pause, bool needs_channel);
    bool heals_queue() const;
    bool awaits_own_deletion() const;

    // consumer_saving.cpp
    delivery_saver& saver();
    bool is_intercepted(delivery& message);
    void put_back(delivery&& message);
    bool is_postponed(delivery& message);
    void update_hold();
    void go_on_beside_copies();
    bool expects_deliveries() const;
    bool delays_cancel(void (consumer_core::*cancel_again)());

    // consumer_warnings.cpp
    static bool has_counted_attempts(const delivery& message);
    void note_redelivery(const delivery& message);
    void warn_of_spent_attempt();
    void watch_for_stall();

    proto::subscription_rules rules() const;
    void consume(operation_id operation, close_callback done);
    bool cancel_may_delete_queue() const;
    void send_cancel();
    void follow_aim();
    void replace();
    void cancel_replaced();
    void stop_keeping_replaced();
    void hand_over_if_finished(delivery_span finished);
    void resume();
    void pause_when_full();
    void end_on_open_channel(errc why);
    void notify(consumer_event event) const {
        if (listener_.on_event)
            listener_.on_event(event);
    }
    std::string fresh_tag();
    void note_declaration();
    template <class Method>
    settle_result settle_with_checks(proto::channel_id where, const Method& method);
    template <class Method>
    settle_result send_settlement(proto::channel_id where, const Method& method);
    template <class Method>
    settle_result settle_singly(delivery_id first, Method method);
    bool is_withheld(delivery_id message) const;
    void serve_waiters();
    void leave_keeper();

    std::shared_ptr<completion_queue> queue_;
    consumer_request what_;
    keeper keeper_; ///< empty unless the consumer belongs to a client
    asio::steady_timer again_;
    proto::subscription life_;
    std::shared_ptr<channel_core> channel_; ///< nullptr before the first one
    unsigned tags_asked_for_ = 0;           ///< on this channel
    std::string consumer_tag_;
    /// The tag of the subscription with the previous prefetch, until that is cancelled.
    std::string replaced_tag_;
    std::uint16_t prefetch_sent_ = 0; ///< on this channel
    std::uint16_t replaced_prefetch_ = 0;
    std::uint16_t demand_ = 0; ///< deliveries until it pauses; see `on_demand`
    bool has_begun_ = false;
    bool shares_channel_ = false;
    bool belongs_to_client_ = false;
    bool is_run_ = false;
    bool is_awaited_ = false;
    std::atomic<bool> is_end_requested_ = false;
    bool is_raising_prefetch_ = false;
    bool keeps_replaced_ = false; ///< see `raise_prefetch`
    bool is_new_standby_ = false; ///< the new subscription is a standby, so it gets no deliveries
    bool is_renewal_due_ = false;
    bool was_paused_ = false; ///< by our own basic.cancel, since the last basic.consume
    /// Its queue may have been recreated while it was unsubscribed.
    bool may_lack_bindings_ = false;
    bool holds_input_up_ = false; ///< the connection reads nothing until enough is taken
    bool is_holding_ = false;     ///< it hands nothing over while a message is being saved
    declared_queue declared_;
    last_tags tags_;
    std::forward_list<delivery_id> skipped_; ///< left out by `multiple` settlements; newest first
    std::unique_ptr<stall_watch> stall_;     ///< null until the program waits with a full prefetch
    proto::stream_position position_;
    proto::ring<delivery> ready_;
    std::size_t ready_bytes_ = 0;
    std::size_t reserved_count_ = 0;
    std::unique_ptr<overflow_state> overflow_; ///< null until it has overflowed
    waiters<delivery> waiters_;
    waiters<> aim_waiters_; ///< of pause, resume and set_prefetch
    waiters<> stop_waiters_;
    failure ended_; ///< what `next` reports when nothing is left
    final_reason why_ended_;
    consumer_listener listener_;
    std::shared_ptr<delivery_saver> saver_; ///< null until a message has to be saved
};

/// The next delivery; does not suspend when it has come already.
asio::awaitable<delivery> wait_next(std::shared_ptr<consumer_core> core);

/// Settles a delivery; does not suspend on the strand. Method: ack, nack or reject.
template <class Method>
asio::awaitable<settle_result> settle(std::shared_ptr<consumer_core> core, proto::channel_id where,
                                      Method method);

/// Opens a channel and consumes on it.
void open_consumer(connection_core& on, consumer_request wanted, operation_id operation,
                   consumer_callback done);

} // namespace taskwire::detail

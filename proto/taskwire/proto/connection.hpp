#pragma once

#include <array>
#include <cassert>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include <taskwire/proto/buffers.hpp>
#include <taskwire/proto/bulk_frame.hpp>
#include <taskwire/proto/channel_table.hpp>
#include <taskwire/proto/commit_wait.hpp>
#include <taskwire/proto/correlation.hpp>
#include <taskwire/proto/deadlines.hpp>
#include <taskwire/proto/encoded_method.hpp>
#include <taskwire/proto/event.hpp>
#include <taskwire/proto/message_head.hpp>
#include <taskwire/proto/options.hpp>
#include <taskwire/proto/unread_answers.hpp>

namespace taskwire::proto {

/// Bytes of a method frame around its arguments: the frame's own, and the method's id.
inline constexpr std::size_t method_frame_overhead = frame_overhead + 4;

/// The result of a `publish()` on our side of the wire.
struct publish_result {
    std::error_code error;      ///< nothing was written when set
    std::uint64_t sequence = 0; ///< 0: the channel is not in confirm mode
};

class connection;

/// A body that is written from the caller's memory.
///
/// While it exists, `output` refers to the caller's bytes, which are to be written at once or not
/// at all, and the machine takes no other command. Its destructor copies what was not sent; then
/// the caller may use the bytes again.
class lent_body {
  public:
    lent_body(connection& to, std::string_view bytes) : to_(to), bytes_(bytes) {}
    lent_body(const lent_body&) = delete;
    lent_body& operator=(const lent_body&) = delete;
    ~lent_body();

    std::string_view bytes() const { return bytes_; }

  private:
    connection& to_;
    std::string_view bytes_;
};

/// A body that the caller keeps alive and unchanged until all that is queued with it was `sent`.
struct lasting_body {
    std::string_view bytes;
};

struct open_channel_result {
    channel_id channel;
    request_id request = 0;
};

/// The client's end of an AMQP connection with its channels: bytes in, bytes out, events out,
/// deadline out. It has no socket, no clock and no thread.
///
/// Its functions come in four kinds:
/// - *in*: `input`/`received`, `on_deadline`, `on_lost` tell it what happened;
/// - *do*: `open_channel`, `request`, `send`, `publish`, `close_channel`, `close` are commands;
/// - *out*: `poll`, `output`/`sent`, `deadline` say what to do next;
/// - *ask*: const getters.
///
/// After any *in* or *do*: call `poll` until it returns nullptr, write `output`, arm a timer for
/// `deadline`. After the event `closed`, what `output` still holds may be written once, then the
/// transport is to be dropped.
///
/// *Lifetimes*: an event and its views live until the next `poll`; what `output` returns lives
/// until all of it was `sent`, except the pieces of a `lent_body`.
/// *Thread safety*: none; calls are serialised by the owner.
/// *Errors*: commands never throw for what the peer did. A request yields exactly one `reply` or
/// `failed` event; `send` and `publish` return why they sent nothing. When `publish` throws because
/// memory is short, the connection is lost and nothing more goes out.
/// *Source*: AMQP 0-9-1, 2.2 and 4.
class connection {
  public:
    connection(connection_options options, time_point now);
    /// Large bodies take their memory from this pool, which must outlive the machine. An owner that
    /// takes a received body's memory (`content::body_memory`) should give it back there.
    void use_pool(block_pool& pool) {
        pool_ = &pool;
        output_.use_pool(pool);
    }

    // in
    /// The place for the next read. During a large body this is the body's own memory, and `inputs`
    /// has a second piece for the bytes behind it; a read may fill the first alone, or both in
    /// order.
    std::span<char> input() { return inputs().front(); }
    std::span<const std::span<char>> inputs();
    void received(std::size_t size, time_point now);
    void on_deadline(time_point now);
    void on_lost(std::error_code why);
    /// While reading is off, the deadlines for the peer's heartbeats and replies are suspended.
    void set_reading(bool on, time_point now) { deadlines_.set_reading(on, now); }

    // do
    open_channel_result open_channel(time_point now);
    template <requestable Method>
    request_id request(channel_id where, const Method& method, time_point now) {
        return request(where, encode_method(method), now);
    }
    request_id request(channel_id where, encoded_method method, time_point now);
    template <sendable Method>
    [[nodiscard]] std::error_code send(channel_id where, const Method& method);
    /// Like `send` of a basic.ack, but consecutive calls for a consumer's oldest deliveries share
    /// one frame with `multiple`, until `output` hands it out or any other frame is queued.
    [[nodiscard]] std::error_code ack_merged(channel_id where, std::uint64_t delivery_tag);
    /// Like `ack_merged`, but it waits up to `delay` for others. Without a `delay`, it waits only
    /// if the broker is near and the delivery was quick: see `ack_pace`. The delivery counts as
    /// settled at once. Any other frame of the channel, and a close, ends the wait.
    [[nodiscard]] std::error_code ack_delayed(channel_id where, std::uint64_t delivery_tag,
                                              std::optional<std::chrono::milliseconds> delay,
                                              time_point now);
    /// The same for a basic.ack with `multiple`.
    [[nodiscard]] std::error_code ack_up_to_delayed(channel_id where, std::uint64_t delivery_tag,
                                                    std::optional<std::chrono::milliseconds> delay,
                                                    time_point now);
    bool has_delayed_acks() const { return !ack_deadlines_.empty(); }
    /// Lowers `close_timeout` for the closes that begin from now on.
    void limit_close_timeout(std::chrono::milliseconds longest) {
        options_.close_timeout = std::min(options_.close_timeout, longest);
    }
    /// Ends the wait of the delayed acknowledgements that are due by then.
    void release_acks_due_by(time_point deadline);
    /// The body is copied.
    [[nodiscard]] publish_result publish(channel_id where, const message_head& head,
                                         std::string_view body);
    /// The part of a large body that is written while `body` exists is not copied.
    [[nodiscard]] publish_result publish(channel_id where, const message_head& head,
                                         const lent_body& body);
    /// A large body is not copied but kept until it was written.
    [[nodiscard]] publish_result publish(channel_id where, const message_head& head,
                                         std::string&& body);
    /// A large body is not copied.
    [[nodiscard]] publish_result publish(channel_id where, const message_head& head,
                                         lasting_body body);
    template <class Body>
    [[nodiscard]] publish_result publish(channel_id where, const spec::basic::publish& method,
                                         const spec::basic::properties& properties, Body&& body) {
        return publish(where, message_head{method, properties}, std::forward<Body>(body));
    }
    /// Requeues a delivery that no consumer here wants. This counts as an answer that the peer
    /// asked for: see `unsent_replies_max`.
    void hand_back(channel_id where, std::uint64_t delivery_tag);
    /// Sends basic.cancel with no-wait, ahead of any requests that are queued on the channel.
    void cancel_no_wait(channel_id where, std::string_view consumer_tag);
    /// Sends queue.declare with no-wait, likewise. The reply to a later request proves its success.
    /// False if it cannot be sent.
    bool declare_no_wait(channel_id where, const spec::queue::declare& method);
    /// Says whether the channel's deliveries may come from a quorum queue; by default they may.
    void set_quorum_possible(channel_id where, bool is_possible);
    /// By default it is `close_barrier::cancel`.
    void set_close_barrier(channel_id where, close_barrier barrier);
    /// Says that the channel's last consumer is being cancelled, and that deliveries may cross the
    /// cancel. A close then allows for the broker's requeues of those: see `pending_settlements`.
    void expect_crossing_deliveries(channel_id where);
    /// Requeues the deliveries after `last_seen_tag` so that RabbitMQ 4.3 counts no failure for
    /// them. A close must follow at once. A live consumer has to be cancelled first, so without
    /// `may_cancel` nothing happens, unless the close would cancel it anyway.
    void requeue_unseen(channel_id where, std::uint64_t last_seen_tag, bool may_cancel,
                        time_point now);
    /// Like `close`, it first lets a quorum queue commit the settlements: see `commit_wait`.
    void close_channel(channel_id where, time_point now);
    void close(time_point now);
    /// Shortens the wait of a close that has begun. With the channel `{}`, it limits all
    /// such waits, including later ones.
    void limit_commit_wait(channel_id where, time_point deadline);

    // out
    const any_event* poll();
    /// Pieces to write, in order; empty once nothing more may be sent.
    std::span<const std::string_view> output() { return output_.front(); }
    /// The same for a write that ends later: it copies a lent body first.
    std::span<const std::string_view> lasting_output() {
        output_.keep_lent();
        return output_.front();
    }
    void sent(std::size_t size, time_point now);
    /// When to call `on_deadline` at the latest; `never` when closed, when open without
    /// heartbeats and without a reply or a delayed acknowledgement due, or when the timeout that
    /// applies has no limit.
    time_point deadline() const;

    // ask
    connection_state state() const { return state_; }
    std::uint16_t channel_max() const { return terms_.channel_max; }
    std::uint32_t frame_max() const { return terms_.frame_max; } ///< bytes; 0: no limit
    std::chrono::seconds heartbeat() const { return deadlines_.heartbeat(); }
    /// When the peer's last bytes came, if it has sent none for more than a heartbeat interval.
    /// Otherwise `never`, also while heartbeats or reading are off.
    time_point peer_quiet_since(time_point now) const { return deadlines_.peer_quiet_since(now); }
    const table& server_properties() const { return server_.properties; }
    bool blocked() const { return blocked_at_ != never; }
    std::size_t queued_bytes() const { return output_.queued(); }
    std::uint64_t next_epoch() const { return channels_.next_epoch(); }
    /// Why that channel, or else the connection, is ending; without a code it is not.
    const close_reason& reason_of(channel_id where) const;
    bool is_open(channel_id where) const {
        const auto* found = channels_.find(where);
        return found != nullptr && found->state == channel_state::open;
    }
    /// Can another channel be opened now, or when one that is closing has closed?
    bool has_free_channel() const { return channels_.has_free_number(terms_.channel_max); }
    bool has_closing_channel() const;
    std::size_t unconfirmed_count(channel_id where) const;
    std::size_t unacknowledged_count(channel_id where) const;
    /// The unacknowledged deliveries of the channel's last consumer. Costs O(unacknowledged).
    std::size_t used_prefetch(channel_id where) const;
    /// See pending_settlements.
    bool may_hold_back_settlements(channel_id where) const;
    /// Would a close have to wait, if the channel has no consumer?
    bool needs_commit_wait(channel_id where, time_point now) const;
    /// Can that delivery still be settled?
    bool is_unacknowledged(channel_id where, std::uint64_t delivery_tag) const {
        const auto* found = find_usable(where);
        return found != nullptr && found->unacknowledged.is_outstanding(delivery_tag);
    }

  private:
    friend lent_body;

    struct server {
        table properties;
        bool announces_refusal = false; ///< sends connection.close after a failed login
    };
    struct terms { ///< what both ends have agreed on
        std::uint16_t channel_max = 0;
        std::uint32_t frame_max = frame_size_before_tune;
        frame_limits received{frame_size_before_tune, frame_size_before_tune};

        std::size_t payload_max() const {
            return frame_max == 0 ? payload_max_unlimited : frame_max - frame_overhead;
        }
    };
    struct failure {
        event::failed what;
        std::string text;
    };
    struct settlement { ///< of a confirm whose ranges are still to be reported
        channel_id channel;
        std::uint64_t up_to = 0;
        bool nacked = false;
        bool active = false;
    };
    struct ack_source {
        std::uint16_t channel = 0;
        std::uint32_t consumer = 0;
        friend bool operator==(const ack_source&, const ack_source&) = default;
    };

    /// Body bytes in a frame when the peer sets no limit.
    static constexpr std::size_t payload_max_unlimited = std::size_t{128} * 1024;
    /// In both directions until connection.tune: RabbitMQ's initial frame_max since 4.1.
    static constexpr std::uint32_t frame_size_before_tune = 8192;
    static constexpr std::size_t answer_size_min = 12;
    static constexpr std::size_t settlement_size_min = 20;
    static constexpr std::size_t held_size_max = std::size_t{16} * 1024;

    // connection.cpp: the frame loop, deadlines, death
    bool next_notice() { // asked for each frame, and nearly always there is nothing
        const bool is_closed = state_ == connection_state::closed;
        return (is_closed || !failures_.empty() || !dying_.empty()) && report_notice();
    }
    bool report_notice();
    bool next_dying();
    bool next_settled() { return settling_.active && report_settled(); }
    bool report_settled();
    bool next_frame();
    bool next_whole_delivery();
    bool foreign_greeting_begins() const;
    void out_of_step(const frame_scan& scan);
    void expire_requests();
    void expire_closing_channels();
    void forget_answered_timers();
    void keep_heartbeat();
    void violate(reply_code code, errc what, std::string_view text, method_id method);
    void die(close_reason why);
    void hang_up(close_reason why);
    void kill_channels(const close_reason& why);
    void kill_channel(channel& which, close_reason why);
    void remove(channel& which);

    // connection_acks.cpp: acknowledgements that share a frame
    void mark_ack(ack_source source);
    bool extend_marked_ack(ack_source source, std::uint64_t delivery_tag);
    /// Must precede any other frame of the channel.
    void release_delayed_acks(channel& target) {
        if (!target.delayed.empty()) [[unlikely]]
            write_delayed_acks(target);
    }
    std::error_code delay_ack(channel& target, spec::basic::ack method, bool is_quick,
                              std::optional<std::chrono::milliseconds> delay, time_point now);
    void write_delayed_acks(channel& target);
    void drop_delayed_acks(channel& target);

    // connection_closing.cpp: our own closes
    void cancel_consumers(channel& where);
    void write_cancel_no_wait(std::uint16_t number, std::string_view consumer_tag);
    void flush_settlements(channel& where);
    bool begin_commit_wait(channel& where);
    void advance_commit_waits();
    void subscribe_as_standby(channel& where);
    void on_commit_wait_reply(std::uint16_t number, method_id method, std::string_view arguments);
    void start_channel_close(channel& where, reply_code code, std::string_view text,
                             close_reason why);
    void flush_channels();
    void on_method_while_closing(std::uint16_t number, method_id method);
    void close_with_error(reply_code code, std::string_view text, method_id blamed,
                          close_reason why);
    void await_close_ok(close_reason why);
    close_reason close_timeout_reason(std::string_view method, time_point acknowledged_at) const;

    // connection_receiving.cpp: large bodies, received into memory of their own
    bool begin_bulk();
    bool continue_bulk();
    void end_bulk();
    channel* bulk_receiver() const;

    // connection_handshake.cpp: channel 0
    void on_connection_method(const spec::method_info& info, std::string_view arguments);
    void on_start(const spec::connection::start& method);
    void on_tune(const spec::connection::tune& method);
    void note_block(method_id method);
    void on_peer_close(const spec::connection::close& method);
    request_id find_request(method_id blamed) const;
    void send_start_ok(std::string_view mechanism, std::string_view response);
    std::string doubt_about_login() const;

    // connection_dispatch.cpp: numbered channels
    void on_frame(const frame& in);
    void on_method_frame(const frame& in);
    void on_content_frame(const frame& in);
    void on_channel_method(channel& where, const spec::method_info& info, std::string_view args);
    void views_into_input(channel& where);
    void on_reply(channel& where, method_id method, std::string_view args, const content* message);
    void on_confirm(channel& where, std::uint64_t tag, bool multiple, bool nacked);
    void on_server_cancel(channel& where, std::string_view args);
    void on_content(channel& where);
    void on_channel_close(channel& where, const spec::channel::close& method);
    void on_channel_close_ok(channel& where);
    [[nodiscard]] bool answer_peer();
    [[nodiscard]] bool note_settlement();
    void too_large(channel& where);
    template <class Method>
    [[nodiscard]] bool decode(std::string_view arguments, Method& out);

    // connection_commands.cpp: what users ask for
    void fail(channel_id where, request_id request, std::error_code why, std::string text = {});
    /// Null if the channel is gone or closing.
    channel* find_usable(channel_id where) const {
        auto* const found = channels_.find(where);
        return found != nullptr && found->accepts_commands() ? found : nullptr;
    }
    template <class Method>
    [[nodiscard]] std::error_code settle(channel& where, const Method& method, bool multiple);
    template <class Method>
    void write_settlement(channel& where, const Method& method);
    template <class Method>
    static bool is_requeue(const Method& settlement) {
        if constexpr (requires { settlement.requeue; })
            return settlement.requeue;
        else
            return false;
    }
    void release_settlements(channel& where);
    void send_next_request(channel& where);
    void note_sent(channel& where, const pending_request& request);
    void note_activity(channel& where) {
        if (std::exchange(where.active_at, never) != never)
            active_channels_.push_back(where.id);
    }
    template <class Keep>
    publish_result publish_body(channel_id where, const message_head& head, std::string_view body,
                                Keep&& keep);
    [[nodiscard]] errc write_stamped(channel& target, message_head head, std::string_view body);
    [[nodiscard]] errc write_message(channel& target, const message_head& head,
                                     std::string_view body);
    void copy_body(std::uint16_t channel, std::string_view rest);
    void splice_body(std::uint16_t channel, std::string_view rest);
    void write_method(std::uint16_t channel, method_id id, std::string_view arguments);
    template <class Method>
    void write(std::uint16_t channel, const Method& method);

    connection_options options_;
    connection_state state_ = connection_state::start;
    close_reason reason_;
    request_id cause_ = 0; ///< the request for which the peer closed the connection
    bool closed_reported_ = false;
    time_point blocked_at_ = never;
    time_point acknowledged_at_ = time_point::min(); ///< on any channel; set by `close`
    server server_;
    std::size_t login_size_ = 0; ///< bytes of start-ok
    terms terms_;
    deadlines deadlines_;
    duration round_trip_ = duration::max(); ///< the shortest time that a request has taken

    block_pool* pool_ = nullptr;
    input_buffer input_;
    bulk_frame bulk_;
    std::array<std::span<char>, 2> inputs_;
    output_queue output_;
    correlation correlation_;
    unread_answers<answer_size_min> unread_replies_;
    unread_answers<settlement_size_min> unread_settlements_;

    channel_table channels_;
    channel root_{{0, 0}}; ///< requests on channel 0
    request_id next_request_ = 1;

    any_event event_;
    content whole_message_;               ///< of the last event, if it came the short way
    channel* reported_message_ = nullptr; ///< owns the views of the last event
    channel* assembling_ = nullptr;       ///< its views point into the input buffer
    failure reported_failure_;
    ring<failure> failures_;
    ring<channel_id> dying_;
    std::vector<std::uint16_t> flushing_; ///< channels whose close-ok our connection.close awaits
    std::map<std::uint16_t, commit_wait> commit_waits_; ///< by channel number
    time_point commit_wait_limit_ = never;
    std::vector<channel_id> active_channels_; ///< their `active_at` is set when all is written
    settlement settling_;
    ack_source marked_ack_; ///< of the basic.ack that ends at the output's mark
    /// The deadline and the number of each channel that has `delayed_acks`.
    std::set<std::pair<time_point, std::uint16_t>> ack_deadlines_;
};

inline lent_body::~lent_body() {
    to_.output_.keep_lent();
}

/// Writes a method frame whose arguments take `size` bytes; returns the place behind it.
template <class Method>
char* put_method(char* to, std::uint16_t where, const Method& method, std::size_t size) {
    to = store_frame_head(to, frame_type::method, where, 4 + size);
    to = wire::store(to, Method::id.packed());
    return store_frame_end(wire::encode(to, method));
}

template <class Method>
void connection::write(std::uint16_t where, const Method& method) {
    assert(!output_.has_loan()); // nothing is queued behind a lent body
    const auto arguments = wire::measure(method).size;
    const auto size = method_frame_overhead + arguments;
    char* const begin = output_.prepare(size);
    [[maybe_unused]] const char* end = put_method(begin, where, method, arguments);
    assert(end == begin + size);
    output_.commit(size);
}

template <class Method>
bool connection::decode(std::string_view arguments, Method& out) {
    wire::reader in{arguments, options_.table_depth_max};
    if (wire::decode(in, out))
        return true;
    violate(reply_code::syntax_error, in.fault(), "arguments of " + std::string{Method::name},
            Method::id);
    return false;
}

template <sendable Method>
std::error_code connection::send(channel_id where, const Method& method) {
    channel* const target = find_usable(where);
    if constexpr (requires { method.multiple; }) {
        return target == nullptr ? errc::stale_delivery : settle(*target, method, method.multiple);
    } else if constexpr (requires { method.delivery_tag; }) {
        return target == nullptr ? errc::stale_delivery : settle(*target, method, false);
    } else {
        if (target == nullptr)
            return errc::channel_closed;
        if constexpr (std::same_as<Method, spec::basic::recover_async>) {
            release_settlements(*target);
            target->unacknowledged.clear();
        }
        write(where.number, method);
        return {};
    }
}

/// An acknowledgement is sent only for an unacknowledged delivery of the channel's present epoch:
/// for any other the broker would close the channel (406).
template <class Method>
std::error_code connection::settle(channel& where, const Method& method, bool multiple) {
    auto sent = method;
    if (const std::error_code fault = where.settle_delivery(sent.delivery_tag, multiple))
        return fault;
    if (sent.delivery_tag == 0)
        return {}; // "all", and no delivery is unacknowledged
    if (!note_settlement())
        return errc::connection_closed;
    write_settlement(where, sent);
    return {};
}

template <class Method>
void connection::write_settlement(channel& where, const Method& method) {
    release_delayed_acks(where);
    where.count_settlement();
    note_activity(where);
    if (!is_requeue(method) && where.mode != channel_mode::transaction)
        where.acknowledged_at = never;
    if (!where.must_hold_settlements())
        return write(where.id.number, method);
    const auto arguments = wire::measure(method).size;
    const auto end = where.held_settlements.size();
    where.held_settlements.resize(end + method_frame_overhead + arguments);
    put_method(where.held_settlements.data() + end, where.id.number, method, arguments);
    if (where.held_settlements.size() > held_size_max) // the peer delivers but does not answer
        release_settlements(where);
}

} // namespace taskwire::proto

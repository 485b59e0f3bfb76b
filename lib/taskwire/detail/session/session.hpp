#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/loops.hpp>
#include <taskwire/detail/async/waiters.hpp>
#include <taskwire/detail/session/connection_core.hpp>
#include <taskwire/detail/session/outgoing.hpp>
#include <taskwire/detail/session/unsent_bodies.hpp>
#include <taskwire/detail/transport/stream.hpp>
#include <taskwire/proto/connection.hpp>

namespace taskwire::detail {

struct callback_host;
class connector;

/// The machine on a socket: the only class that knows both.
///
/// Three small loops read, write and keep the deadline, all on one strand. Each wake-up is a turn:
/// it handles the machine's events, runs the completions that these cause, and writes what all of
/// them have queued. Commands from outside of a turn post one for all. So many commands share one
/// system call, and none waits for a timer.
///
/// *Lifetimes*: kept alive by its own loops until the connection has ended. When the io_context
/// destroys these earlier, all waiting handlers are destroyed too, uncalled.
/// *Thread safety*: everything but `get_strand` only on the strand.
class session final : public connection_core, public std::enable_shared_from_this<session> {
  public:
    /// A session that replaces another gets its queue, with the handlers that wait there.
    session(std::shared_ptr<completion_queue> queue, connect_options options,
            const callback_host* host = nullptr);

    void start(operation_id operation, close_callback opened);
    void cancel(operation_id operation);
    /// When all channels are in use and one is closing, it waits for that one.
    void open_channel(operation_id operation, channel_callback done);
    void request(proto::channel_id where, proto::encoded_method method, operation_id operation,
                 reply_callback done);
    template <proto::sendable Method>
    [[nodiscard]] std::error_code send(proto::channel_id where, const Method& method) {
        const auto fault = machine_.send(where, method);
        after_command();
        return fault;
    }
    /// Like `send`, for a consumer: see `merge_acks` and `ack_delay` in the options.
    template <proto::sendable Method>
    [[nodiscard]] TASKWIRE_INLINE std::error_code
    settle(proto::channel_id where, const Method& method,
           [[maybe_unused]] std::optional<std::chrono::milliseconds> ack_delay) {
        if constexpr (std::same_as<Method, spec::basic::ack>) {
            // A blocking read would hold up the timer.
            const bool may_delay = (!ack_delay || ack_delay->count() > 0) && !stream_.is_lent();
            if (options_.merge_acks && (may_delay || !method.multiple)) {
                const auto instant = now();
                const auto tag = method.delivery_tag;
                const auto fault = !may_delay ? machine_.ack_merged(where, tag)
                                   : method.multiple
                                       ? machine_.ack_up_to_delayed(where, tag, ack_delay, instant)
                                       : machine_.ack_delayed(where, tag, ack_delay, instant);
                after_command(instant);
                return fault;
            }
        }
        return send(where, method);
    }
    /// Calls a function, and writes nothing before its end, so that its acknowledgements can merge.
    template <class Function>
    void group_commands(const Function& function) {
        const bool was_grouping = std::exchange(is_grouping_, true);
        try {
            function();
        } catch (...) {
            is_grouping_ = was_grouping;
            throw;
        }
        is_grouping_ = was_grouping;
        after_command();
    }
    /// Writes all acknowledgements now, also those that are delayed.
    void write_acknowledgements() {
        machine_.release_acks_due_by(never);
        flush();
    }
    void hand_back(proto::channel_id where, std::uint64_t delivery_tag) {
        machine_.hand_back(where, delivery_tag);
        after_command();
    }
    void cancel_no_wait(proto::channel_id where, std::string_view consumer_tag) {
        machine_.cancel_no_wait(where, consumer_tag);
        after_command();
    }
    /// A request must follow, which also starts the write.
    bool declare_no_wait(proto::channel_id where, const spec::queue::declare& method) {
        return machine_.declare_no_wait(where, method);
    }
    void set_quorum_possible(proto::channel_id where, bool is_possible) {
        machine_.set_quorum_possible(where, is_possible);
    }
    void set_close_barrier(proto::channel_id where, proto::close_barrier barrier) {
        machine_.set_close_barrier(where, barrier);
    }
    void expect_crossing_deliveries(proto::channel_id where) {
        machine_.expect_crossing_deliveries(where);
    }
    /// Only for `channel_core::on_closing`: the close writes what this queues.
    void requeue_unseen(proto::channel_id where, std::uint64_t last_seen_tag, bool may_cancel) {
        machine_.requeue_unseen(where, last_seen_tag, may_cancel, now());
    }
    /// Of a large body, the part that the socket takes at once is not copied; a given one never is.
    proto::publish_result publish(proto::channel_id where, const proto::message_head& head,
                                  const offered_body& body);
    void close_channel(proto::channel_id where);
    void close(operation_id operation, close_callback done);
    /// Calls back like `close`, which the caller starts later. `done` may be empty.
    void shorten_late_close();
    void report_close(operation_id operation, close_callback done);
    /// Ends an open connection at once, as if it were lost.
    void drop(errc reason) {
        machine_.on_lost(reason);
        ask_for_turn();
    }
    void limit_commit_wait(proto::channel_id where, time_point deadline) {
        machine_.limit_commit_wait(where, deadline);
        if (state_ == state::running)
            arm_timer();
    }
    void wait_closed(operation_id operation, close_callback done);
    /// Calls back when the socket has taken all queued output, or is closed.
    void wait_written(close_callback done);
    /// Releases the messages that wait because of their size.
    void prepare_last_write();
    /// Calls back when the broker has also processed that output, on all channels.
    void wait_processed(close_callback done);

    /// Are fewer bytes than that queued for the socket? If not, `on_writable` of all channels is
    /// called once that is so.
    bool ask_for_room(std::size_t queued_max) {
        if (machine_.queued_bytes() < queued_max)
            return true;
        room_awaited_ = std::max(room_awaited_, queued_max);
        return false;
    }

    /// While any consumer holds the input up, nothing is read, and the peer has no deadlines.
    void hold_input_up(bool on);
    bool is_reading() const { return input_holders_ == 0; }

    /// Null if that channel has closed.
    channel_core* find(proto::channel_id where) const;
    std::uint64_t written_bytes() const { return counted().bytes_sent; }
    counters read_counters() const;
    time_point last_traffic_at() const { return moved_at_; }
    /// With the user and the virtual host, but without the password once it has logged in.
    const connect_options& options() const { return options_; }
    const proto::connection_options& login() const { return options_.protocol; }
    const proto::connection& machine() const { return machine_; }
    /// Why the connection has ended; nullptr while it has not.
    const std::shared_ptr<const close_reason>& reason() const { return reason_; }
    /// The socket is closed, and all waiting handlers were completed.
    bool is_finished() const { return state_ == state::finished; }
    /// The connection has ended or is closing: no request will be answered any more.
    bool has_ended() const {
        return is_finished() || machine_.state() == proto::connection_state::closing ||
               machine_.state() == proto::connection_state::closed;
    }

  private:
    friend class loops<session>;
    friend class shared_loop; // for its errands
    class turn_scope;

    /// With more output than this, commands write before the next turn. Units: bytes.
    static constexpr std::size_t early_write_min = std::size_t{64} * 1024;
    /// So long after the last read or write, less is enough: the user's code holds up the turn's
    /// end, and the broker waits for an acknowledgement.
    static constexpr std::chrono::microseconds early_write_after{200};

    enum class state : std::uint8_t {
        connecting, ///< there is no stream yet
        running,    ///< from the first byte of the handshake on
        moving_on,  ///< a host hung up before the login: its last operations end, then the next one
        draining,   ///< the connection is over; its last bytes are still to be written
        finished,
    };
    /// Asynchronous operations under way, of each kind one at most.
    struct pending_operations {
        bool read = false;
        bool write = false;
        bool turn = false;
    };
    struct waiting_request {
        operation_id operation;
        reply_callback done;
    };

    // session_connecting.cpp: the way to a login
    void try_host(std::vector<asio::ip::tcp::endpoint> addresses);
    bool has_more_hosts() const;
    void try_next_host(const diagnosis& fault);
    void log_in();
    void on_credentials(std::error_code fault);
    bool moves_on(const close_reason& why);
    void move_on_when_idle();
    void give_up_connecting(std::error_code fault, std::string_view why);
    void stop_connecting();
    std::shared_ptr<const close_reason> with_endpoint(close_reason reason) const;
    proto::connection new_machine() const;

    // session_credentials.cpp: the credentials provider
    void ask_provider(const decltype(connect_options::credentials_provider)& provider,
                      callback<std::error_code, const proto::credentials&> done);
    void renew_before_expiry();
    void renew_after(duration pause);
    void renew();
    void on_renewal(const failure& fault, const proto::credentials& fetched);
    void end_renewal(const failure& what);

    // session.cpp: the three loops
    /// The pointer that handlers of its loops hold.
    std::shared_ptr<session> running() { return loops_.hold(*this); }
    counters& counted() const { return queue().records().counted; }
    body_pool& bodies() const { return queue().records().bodies; }
    void abandon();
    void read();
    void read_in_reactor();
    void on_read(std::error_code fault, std::size_t size);
    /// Writes all that the socket takes at once, and the rest later.
    void flush();
    void gather(std::span<const std::string_view> output);
    void note_sent(std::size_t size);
    void write_rest();
    void on_written(std::error_code fault, std::size_t size);
    void turn();
    TASKWIRE_INLINE void after_command(time_point instant = now()) {
        ask_for_turn();
        write_early(instant - moved_at_);
    }
    void ask_for_turn() {
        if (!in_turn_ && !pending_.turn)
            post_turn();
    }
    void write_early(duration still = {}) {
        const auto enough = still < early_write_after ? early_write_min : 1;
        if (!pending_.write && machine_.queued_bytes() >= enough && !is_grouping_)
            flush();
    }
    std::optional<proto::publish_result> publish_if_direct_reply(proto::channel_id where,
                                                                 const proto::message_head& head,
                                                                 const offered_body& body);
    proto::publish_result publish_large(proto::channel_id where, const proto::message_head& head,
                                        const offered_body& body);
    void post_turn();
    void on_turn() {
        pending_.turn = false;
        turn();
    }
    void arm_timer();
    void on_timer();
    void finish();
    void complete_later(waiters<>& which, failure why);
    void tell_blocked(bool is_blocked, std::string_view reason);

    // session_routing.cpp: events to the handlers that wait for them
    void drain_events();
    void open_waiting_channels();
    void tell_writable();
    bool has_stream() const { return state_ == state::running || state_ == state::draining; }
    bool has_awaited_room() const {
        return room_awaited_ != 0 && machine_.queued_bytes() < room_awaited_;
    }
    void on_event(std::monostate) {}
    void on_event(const proto::event::opened&);
    void on_event(const proto::event::reply&);
    void on_event(const proto::event::failed&);
    void on_event(const proto::event::delivery&);
    void on_event(const proto::event::returned&);
    void on_event(const proto::event::settled&);
    void on_event(const proto::event::consumer_cancelled&);
    void on_event(const proto::event::flow&);
    void on_event(const proto::event::blocked&);
    void on_event(const proto::event::unblocked&);
    void on_event(const proto::event::channel_closed&);
    void on_event(const proto::event::closed&);
    void hand_back_got(const proto::event::reply& reply);

    connect_options options_;
    const callback_host* host_; ///< null: callbacks run on the strand
    stream stream_;
    asio::steady_timer timer_;
    asio::steady_timer renewal_timer_;
    time_point renewable_from_{}; ///< `never` during a renewal
    proto::connection machine_;
    unsent_bodies unsent_bodies_;

    loops<session> loops_;
    std::weak_ptr<connector> attempt_;             ///< at an endpoint
    std::size_t endpoint_ = 0;                     ///< the one that is tried, or was taken
    std::vector<asio::ip::tcp::endpoint> untried_; ///< its other addresses
    std::shared_ptr<const close_reason> reason_;   ///< once closed
    waiters<> opened_;                             ///< one, until the login has succeeded or failed
    waiters<> close_waiters_;
    waiters<> write_waiters_;
    /// To open a channel when another one has closed.
    waiters<std::shared_ptr<channel_core>> number_waiters_;
    std::unordered_map<proto::request_id, waiting_request> requests_;
    std::vector<std::shared_ptr<channel_core>> channels_; ///< by number
    std::vector<asio::mutable_buffer> room_;
    std::vector<asio::const_buffer> pieces_;
    time_point armed_for_ = never;
    time_point moved_at_{}; ///< the last read or write
    std::size_t input_holders_ = 0;
    std::size_t room_awaited_ = 0; ///< a channel waits until fewer bytes are queued; 0: none does
    state state_ = state::connecting;
    pending_operations pending_;
    bool in_turn_ = false;
    bool is_grouping_ = false;
};

} // namespace taskwire::detail

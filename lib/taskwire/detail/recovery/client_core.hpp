#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/client_options.hpp>
#include <taskwire/detail/async/loops.hpp>
#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/publishing/publisher_core.hpp>
#include <taskwire/detail/recovery/former_queues.hpp>
#include <taskwire/detail/recovery/login_certificate.hpp>
#include <taskwire/detail/recovery/silent_queues.hpp>
#include <taskwire/proto/recovery.hpp>
#include <taskwire/proto/topology.hpp>

namespace taskwire::detail {

struct callback_host;
class session;

/// The core of a client: it opens one session after another, and restores on each the recorded
/// topology, then publishers and consumers. `proto::recovery` decides when to connect where; this
/// class does it.
///
/// *Lifetimes*: kept alive by its pending operations. When the io_context destroys these, all
/// handlers that wait for the client are destroyed too, uncalled.
/// *Thread safety*: everything but `get_strand` only on the strand.
class client_core : public std::enable_shared_from_this<client_core> {
  public:
    client_core(std::shared_ptr<completion_queue> queue, client_options options,
                const callback_host* host = nullptr);

    const strand& get_strand() const { return queue_->get_strand(); }
    /// The queue for completions of this client and its publishers and consumers.
    completion_queue& queue() const { return *queue_; }
    const final_reason& why_ended() const { return why_ended_; }
    counters read_counters() const;
    bool is_connected() const;
    /// True while a resource alarm keeps the broker from reading the connection.
    bool is_blocked() const;
    /// The last read or write on the open connection; `time_point::min()` if there is none.
    time_point last_traffic_at() const;
    std::uint64_t loss_count() const { return loss_count_; }
    /// Why the last attempt of the present outage has failed, if one has.
    const failure& last_fault() const { return last_fault_; }
    /// Calls back whenever a connection or an attempt at one has failed.
    void watch_outages(std::function<void()> on_outage) { on_outage_ = std::move(on_outage); }
    void queue_name(std::string_view declared, callback<const failure&, std::string> done) const;

    /// Connects; calls back once, when everything is ready or recovery has given up.
    void start(operation_id operation, close_callback opened);
    /// Stops waiting for an operation of this client.
    void cancel(operation_id operation);

    /// Sends a request on a channel of the client's own, and records what it declares or binds.
    void request(proto::encoded_method method, operation_id operation, reply_callback done);
    /// Settles what basic.get has brought. Method: ack, nack or reject.
    template <class Method>
    settle_result settle(proto::channel_id where, const Method& method);
    /// A channel of the present connection, which ends with it.
    void open_channel(operation_id operation, channel_callback done);
    void open_publisher(const publisher_options& options, operation_id operation,
                        publisher_callback done);
    void open_consumer(consumer_request what, operation_id operation, consumer_callback done);

    void server_properties(callback<const failure&, table> done);
    /// For the tools. Like `server_properties`, it fails at once without a connection.
    void facts(callback<const failure&, broker_facts> done);
    void update_secret(proto::encoded_method method, operation_id operation, close_callback done);

    /// Ends the pause of recovery, if there is one.
    void retry_now();
    void close(operation_id operation, close_callback done);
    /// The `close_outcome` of the last connection.
    failure close_failure() const;
    void limit_commit_wait(time_point deadline) const;
    /// The last handle is gone.
    void release(const std::shared_ptr<void>& /*held*/) { close(0, {}); }
    /// Calls back with the reason once it has ended for good.
    void wait_closed(operation_id operation, close_callback done);
    /// Makes `close` call back, and then wait for `allow_close`.
    void delay_close(operation_id operation, close_callback on_closing);
    /// `close` reports `unfinished`, if that is a failure.
    void allow_close(operation_id operation, const failure& unfinished);
    /// Calls back when the socket has taken all queued output, or there is no connection.
    void wait_written(close_callback done);

  private:
    friend class loops<client_core>;
    using member_id = std::uint64_t;
    enum class state : std::uint8_t {
        opening, ///< there was no connection yet
        open,    ///< also while the connection is lost
        ended,
    };

    template <class Core>
    struct member {
        std::shared_ptr<Core> core;
        operation_id operation = 0;
        callback<const failure&, std::shared_ptr<Core>> opened; ///< empty once called
    };

    /// A channel on which basic.get is under way, or has brought messages that are not settled. It
    /// is for one queue: the refusal of another request would send these messages back.
    struct getter {
        std::string queue;
        std::shared_ptr<channel_core> on;
        std::size_t under_way = 0;
    };

    /// A request that waits for the connection; see `client_options::request_wait`.
    struct waiting_request {
        proto::encoded_method method;
        operation_id operation = 0;
        reply_callback done;
        time_point deadline;
    };

    // client_core.cpp: what recovery asks for
    /// The pointer that handlers of its loops hold.
    std::shared_ptr<client_core> running() { return loops_.hold(*this); }
    void abandon();
    void drive(const proto::any_recovery_event& event);
    void on_action(const proto::recovery_action::nothing&) {}
    void on_action(const proto::recovery_action::connect& action);
    void on_action(const proto::recovery_action::wait& action);
    void on_action(const proto::recovery_action::replay& action);
    void on_action(const proto::recovery_action::done& action);
    void on_action(const proto::recovery_action::give_up& action);
    void tell_recovered(bool was_open);
    void wake_at(time_point when);
    void set_replay_timer(duration delay, std::function<void()> action);
    void cancel_replay_timer();
    void note_fault(failure fault);
    void on_attempted(const failure& result);
    void on_lost(const failure& what);
    bool has_ended() const { return state_ == state::ended; }
    failure not_connected() const;
    template <class Members>
    void end_all(Members& members, const failure& why);

    // client_declaring.cpp: restoring the topology
    void restore_topology();
    void note_topology();
    void send_step(const std::shared_ptr<channel_core>& channel);
    void open_step_channel();
    void on_step_answer(const std::shared_ptr<channel_core>& channel, const failure& fault,
                        const proto::event::reply* reply);
    bool watches_for_silence(const std::optional<spec::queue::declare>& queue) const;
    void on_silent_declaration();
    void check_former_queue(const std::shared_ptr<channel_core>& channel, const std::string& name);

    // client_restoring.cpp: restoring publishers and consumers
    void restore_members();
    void restore_consumers_again();
    void bind_members(const std::vector<member_id>& publishers);
    void restore_next_consumer();
    void restored_one();
    void bind_publisher(member_id which, bool is_restored);
    void bind_consumer(member_id which, bool is_restored);
    void on_consumer_started(member_id id, const std::shared_ptr<channel_core>& channel,
                             const failure& fault, bool is_reported);
    void on_consumer_answer(member_id id, const std::shared_ptr<channel_core>& channel,
                            const failure& fault, bool is_restored);
    bool put_off(member_id which, const failure& what);
    void retry_later(member_id id, const close_reason& reason);
    void note_refused_for_now(member_id id, const close_reason& reason);
    bool outlasts(member_id which, const failure& what);
    bool was_no_stream(member_id which, const failure& what);
    void on_fatal_consumer(member_id which, const failure& what);
    bool takes_members() const;
    void on_publisher_unbound(member_id which);
    void on_consumer_unbound(member_id which);
    void on_consumer_ended(member_id which);
    /// Who has to answer: the connection itself, or a queue, on any node.
    enum class asked { connection, queue };
    bool is_session_at_fault(const failure& what, asked whom);

    // client_overdue.cpp
    void watch_consumer(member_id id, channel_core& channel);
    void on_silent_consumers();
    void on_overdue_answer(member_id id, const std::shared_ptr<channel_core>& channel,
                           const failure& fault);
    bool is_channel_blocked(member_id id) const;
    void note_overdue_consumers();

    // client_reporting.cpp
    void tell(any_client_event event);
    void print_if_unobserved(std::string_view line) const;
    void note_interrupted_replay(const close_reason& reason);
    void warn_if_ineffective(method_id method);
    void warn_if_unguarded(log_level level);

    // client_requests.cpp
    void send_request(proto::encoded_method method, operation_id operation, reply_callback done);
    void send_waiting_requests();
    void fail_waiting_requests(time_point due_by, const failure& reason);
    bool cancel_waiting_request(operation_id operation);
    void watch_waiting_requests();
    void with_channel(operation_id operation, channel_callback use);
    void put_aside(const std::shared_ptr<channel_core>& used, bool is_sound);
    void leave(const std::shared_ptr<channel_core>& used);
    void get(proto::encoded_method method, operation_id operation, reply_callback done);
    void leave_getter(proto::channel_id which, bool is_sound);
    void leave_idle_getters();
    void make_room();

    std::shared_ptr<completion_queue> queue_;
    client_options options_;
    const callback_host* host_; ///< null: callbacks run on the strand
    proto::login_secret secret_;
    login_certificate certificate_;
    proto::recovery recovery_;
    proto::topology topology_;
    silent_queues silent_;
    former_queues former_;
    asio::steady_timer timer_;
    asio::steady_timer request_timer_;
    asio::steady_timer replay_timer_;
    std::uint64_t replay_timer_epoch_ = 0; ///< changes when the timer is set or cancelled
    std::uint64_t step_attempt_ = 0;       ///< the request whose answer the replay awaits
    loops<client_core> loops_;

    std::shared_ptr<session> session_;
    std::shared_ptr<channel_core> spare_;                    ///< for the next request
    std::map<std::uint64_t, getter> getters_;                ///< by the epoch of their channel
    std::map<member_id, member<publisher_core>> publishers_; ///< in the order of opening
    std::map<member_id, member<consumer_core>> consumers_;
    member_id next_member_ = 1;
    std::deque<waiting_request> waiting_requests_;
    unsigned interrupted_replay_count_ = 0; ///< in the present outage
    bool has_printed_unguarded_ = false;
    bool has_warned_of_qos_ = false;
    bool has_warned_of_transactions_ = false;
    std::function<void()> on_outage_;

    std::size_t endpoint_ = 0; ///< of the present or last attempt
    failure last_fault_;       ///< of the present outage
    time_point lost_at_{};
    std::uint64_t loss_count_ = 0;
    proto::recovery_action::replay replay_;       ///< the present or last one
    std::size_t restoring_ = 0;                   ///< members still to be bound
    std::deque<member_id> consumers_due_;         ///< of those, what begins next
    std::set<member_id> consumers_put_off_;       ///< until the next replay
    std::set<member_id> consumers_without_queue_; ///< until this replay has declared it again
    /// The broker has closed the last connection for them, since their queues are away: they begin
    /// after all others.
    std::map<member_id, close_reason> consumers_away_;
    bool cause_is_left_out_ = false; ///< of the present loss
    client_event::recovered report_;
    std::vector<client_event::recovered::failure> fatal_; ///< consumers that ended the connection

    waiters<> opened_; ///< one, until the first connection is ready or recovery has given up
    state state_ = state::opening;
    std::shared_ptr<const close_reason> reason_; ///< once ended
    final_reason why_ended_;
    waiters<> closing_waiters_;
    std::set<operation_id> close_delays_;
    std::optional<operation_id> closing_; ///< the last call of `close`
    failure unfinished_;
    waiters<> close_waiters_;
};

} // namespace taskwire::detail

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <asio/steady_timer.hpp>

#include <taskwire/client_options.hpp>
#include <taskwire/detail/async/loops.hpp>
#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/publishing/publisher_core.hpp>
#include <taskwire/detail/recovery/client_requests.hpp>
#include <taskwire/detail/recovery/login_certificate.hpp>
#include <taskwire/detail/recovery/restoration.hpp>

namespace taskwire::detail {

struct callback_host;
class session;

/// The core of a client. It opens one session after another. On each session it restores the
/// recorded topology, and then the publishers and consumers. `restoration` makes these decisions,
/// and this class executes them.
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
    bool is_connected() const { return restoration_.is_connected(); }
    /// True while a resource alarm keeps the broker from reading the connection.
    bool is_blocked() const;
    std::uint64_t loss_count() const { return restoration_.loss_count(); }
    /// Why the last attempt of the present outage has failed, if one has.
    const failure& last_fault() const { return restoration_.last_fault(); }
    /// Calls back whenever a connection or an attempt at one has failed.
    void watch_outages(std::function<void()> on_outage) { on_outage_ = std::move(on_outage); }
    void queue_name(std::string_view declared, callback<const failure&, std::string> done) const;

    /// Connects; calls back once, when everything is ready or recovery has given up.
    void start(operation_id operation, close_callback opened);
    /// Stops waiting for an operation of this client.
    void cancel(operation_id operation);

    /// Sends a request on a channel of the client's own, and records what it declares or binds.
    void request(proto::encoded_method method, operation_id operation, reply_callback done) {
        requests_.request(std::move(method), operation, std::move(done));
    }
    /// For the tools: does not record the requests of publishers and consumers that open later.
    void ignore_member_requests() { requests_.ignore_members(); }
    /// Settles what basic.get has brought. Method: ack, nack or reject.
    template <class Method>
    settle_result settle(proto::channel_id where, const Method& method) {
        return requests_.settle(where, method);
    }
    /// A channel of the present connection, which ends with it.
    void open_channel(operation_id operation, channel_callback done);
    void open_publisher(publisher_options options, operation_id operation, publisher_callback done);
    void open_consumer(consumer_request what, operation_id operation, consumer_callback done);

    void server_properties(callback<const failure&, table> done);
    /// For the tools. Like `server_properties`, it fails at once without a connection.
    void facts(callback<const failure&, broker_facts> done);
    void update_secret(proto::encoded_method method, operation_id operation, close_callback done);

    /// If recovery is waiting between two attempts to connect, makes the next attempt now.
    void retry_now();
    /// Reconnects to the next host if this client is connected to `host`. Call it when another
    /// client gets no confirms from that host.
    void leave_host(std::string_view host);
    /// Flushes its publishers and work queues. Returns false, and does not call back, if that needs
    /// no wait. `done` may be empty.
    bool flush(flush_scope scope, flush_callback done);
    /// Flushes, and then closes.
    void close(operation_id operation, close_callback done);
    /// Closes without waiting for the messages of its publishers. `done` may be empty.
    void close_at_once(operation_id operation, close_callback done);
    /// The `close_outcome` of the last connection.
    failure close_failure() const;
    void limit_commit_wait(time_point deadline) const;
    /// The last handle is gone.
    void release(const std::shared_ptr<void>& /*held*/);
    /// Calls back with the reason once it has ended for good.
    void wait_closed(operation_id operation, close_callback done);
    /// The program is about to end. From now on, each message is flushed as soon as it is
    /// published, and all flushes share one time limit; see `proto::shared_flush_time`.
    void on_stop_requested();
    using flusher = std::function<void(flush_scope, flush_callback)>;
    /// Lets the caller finish its work before the client closes: `close` calls `on_closing`, and
    /// then waits for `allow_close`. Until `allow_close`, each `flush` of the client also calls
    /// `flush_owner`.
    void delay_close(operation_id operation, close_callback on_closing, flusher flush_owner);
    /// Ends a `delay_close`. If `unfinished` is a failure, `close` reports it.
    void allow_close(operation_id operation, const failure& unfinished);
    /// Calls back when the socket has taken all queued output, or there is no connection.
    void wait_written(close_callback done);

  private:
    friend class loops<client_core>;
    friend client_requests;

    template <class Core>
    struct member {
        std::shared_ptr<Core> core;
        operation_id operation = 0;
        callback<const failure&, std::shared_ptr<Core>> opened; ///< empty once called
    };

    // client_core.cpp: sessions, members and the end
    /// The pointer that handlers of its loops hold.
    std::shared_ptr<client_core> running() { return loops_.hold(*this); }
    void abandon();
    void execute(const restoration_action::connect& action);
    std::shared_ptr<session> make_second_session() const;
    void on_attempted(const failure& result);
    void notify_outage();
    void execute(const restoration_action::give_up& action);
    void stop(close_reason reason = {});
    void on_unbound(member_id id);
    void restore(member_id consumer, consumer_need need);
    bool has_ended() const { return restoration_.has_ended(); }
    failure not_connected() const;

    // client_closing.cpp
    void delay_close_by_flush(flush_callback on_flushed);
    void stop_after_copies();
    failure take_close_result();

    // client_actions.cpp
    void execute_actions();
    template <class Function>
    auto answer(Function report);
    void execute(const restoration_action::disconnect& action);
    void execute(const restoration_action::close_channel& action);
    void execute(const restoration_action::open_step_channel& action);
    void execute(restoration_action::send_step& action);
    void execute(const restoration_action::open_probe& action);
    void execute(const restoration_action::open_publisher& action);
    void execute(const restoration_action::start_publisher& action);
    void execute(const restoration_action::open_consumer& action);
    void execute(const restoration_action::start_consumer& action);
    void execute(const restoration_action::confirm_consumer& action);
    void execute(const restoration_action::refuse_consumer& action);
    void execute(restoration_action::rename_queue& action);
    void execute(const restoration_action::renew_queue& action);
    void execute(const restoration_action::end_member& action);
    void execute(const restoration_action::ready& action);

    // client_reporting.cpp
    void execute(restoration_action::report& action);
    void execute(const restoration_action::warn_of_unguarded& action);
    void execute(const restoration_action::warn_of_interruptions& action);
    void execute(const restoration_action::warn_of_outage& action);
    void warn_of_deletion(const std::string& queue) const;
    void print_if_unobserved(std::string_view line) const;

    std::shared_ptr<completion_queue> queue_;
    client_options options_;
    const callback_host* host_; ///< null: callbacks run on the strand
    proto::login_secret secret_;
    login_certificate certificate_;
    restoration restoration_;
    asio::steady_timer timer_; ///< for the deadline of `restoration_`
    loops<client_core> loops_;

    std::shared_ptr<session> session_;
    std::shared_ptr<confirm_watch> confirm_watch_; ///< null unless it may leave a silent node
    client_requests requests_;
    std::map<member_id, member<publisher_core>> publishers_;
    std::map<member_id, member<consumer_core>> consumers_;
    bool has_printed_unguarded_ = false;
    bool has_warned_of_outage_ = false;
    bool has_first_result_ = false; ///< it has connected, or has printed why it cannot
    std::function<void()> on_outage_;

    waiters<> opened_; ///< one, until the first connection is ready or recovery has given up
    std::shared_ptr<const close_reason> reason_; ///< once ended
    final_reason why_ended_;
    waiters<> closing_waiters_;
    std::map<operation_id, flusher> close_delays_;
    std::optional<operation_id> closing_; ///< the last call of `close`
    failure unfinished_;
    std::size_t dropped_count_ = 0; ///< the messages that the flush of a `close` has given up
    bool has_reported_close_ = false;
    waiters<> close_waiters_;
};

} // namespace taskwire::detail

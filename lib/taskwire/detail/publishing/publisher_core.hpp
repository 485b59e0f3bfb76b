#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/waiters.hpp>
#include <taskwire/detail/publishing/flush_timer.hpp>
#include <taskwire/detail/publishing/spare_messages.hpp>
#include <taskwire/detail/session/connection_core.hpp>
#include <taskwire/detail/session/outgoing.hpp>
#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/publish_outcome.hpp>
#include <taskwire/publisher_options.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire::detail {

class confirm_watch;

/// Small, since there is one for every message that is unconfirmed.
using outcome_callback = sized_callback<64, publish_outcome&&>;

/// A publisher's bytes and callbacks. Its window decides when a message is sent and how it ends.
///
/// It ends with its channel, unless a client keeps it and binds it to another one. After an
/// oversized message it always gets another one.
/// *Thread safety*: only on the strand.
class publisher_core : public std::enable_shared_from_this<publisher_core> {
  public:
    publisher_core(completion_queue& queue, const publisher_options& options)
        : queue_(queue.shared_from_this()),
          unsent_bytes_max_(options.unsent_bytes_max),
          expected_within_(options.confirm_timeout),
          timer_(queue.get_strand()),
          again_(queue.get_strand()),
          window_(options),
          spares_(options.unconfirmed_count_max),
          flush_(queue, [this](const failure& cause) { drop_messages(cause); }) {}

    const strand& get_strand() const { return queue_->get_strand(); }
    completion_queue& queue() const { return *queue_; }
    const publisher_options& options() const { return window_.options(); }
    const final_reason& why_ended() const { return why_ended_; }

    /// Begins, or continues, on a channel that is in confirm mode.
    void bind(std::shared_ptr<channel_core> channel);
    /// The callbacks of a client that binds it again when its channel has closed.
    struct keeper {
        std::function<void()> on_unbound;
        std::function<void()> on_ended;
        /// Sends the program's requests, so that the client can restore what they declare.
        std::function<void(channel_core&, proto::encoded_method, operation_id, reply_callback)>
            send_request{};
    };
    void keep(keeper by) { keeper_ = std::move(by); }
    /// Reports every message and confirm to `watch`, unless that is null.
    void report_to(std::shared_ptr<confirm_watch> watch) { watch_ = std::move(watch); }
    /// For an owner with deadlines of its own: the watch goes by them, not by `confirm_timeout`.
    void expect_confirms_within(std::chrono::milliseconds time) { expected_within_ = time; }
    /// For an owner that flushes these messages together with those that it has yet to publish.
    void leave_flush_to_owner() { is_flushed_by_owner_ = true; }

    /// Would a message of `size` bytes be sent at once?
    bool admits(std::size_t size) const { return window_.admits(size) && is_writable(); }
    /// Sends a message, or keeps it until the window admits it. If it is sent at once and never
    /// again, it is encoded directly into the output buffer.
    void publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                 const offered_body& body, operation_id operation, outcome_callback&& done);
    /// The same for a message that owns its bytes already.
    void publish(outgoing message, operation_id operation, outcome_callback done);
    /// Has a failure reported if the program does not read it.
    void watch_reading(publish_outcome& failed);
    void request(proto::encoded_method method, operation_id operation, reply_callback done);
    /// For a message that a request has brought.
    template <class Method>
    settle_result settle(proto::channel_id where, const Method& method);
    /// Calls back as soon as a message would be sent at once.
    void ready(operation_id operation, close_callback done);
    /// Calls back when every message has its outcome.
    void drain(operation_id operation, close_callback done);
    /// Waits for the messages that have no outcome yet; see `proto::flush_wait`.
    void flush(flush_scope scope, flush_callback done);
    /// Flushes, then closes the channel: the broker drops the confirms of a channel that closes.
    void close(operation_id operation, close_callback done);
    /// The last handle is gone.
    void release(std::shared_ptr<void> held);
    void cancel(operation_id operation);
    /// Sends the messages that wait only for a size probe: the connection is about to close.
    void stop_probing();
    /// There will be no further channel.
    void end(failure why);
    /// Drops waiting handlers uncalled: the io_context is being destroyed.
    void abandon();

    void on_returned(const proto::event::returned& returned);
    void on_settled(const proto::event::settled& settled);
    void on_writable();
    void on_closed();

  private:
    /// What belongs to a message of the window.
    struct entry {
        operation_id operation = 0;
        outcome_callback done;
        std::unique_ptr<outgoing> message;         ///< while it may have to be sent
        std::unique_ptr<publish_outcome> returned; ///< from the broker's basic.return
        bool is_flushed = false;                   ///< `flush_` waits for it
    };

    bool is_writable() const;
    bool is_ready() const;
    /// May a message be forgotten as soon as it is sent?
    bool sends_once() const { return window_.sends_once(); }
    void send_once(const proto::message_head& head, bool is_immediate, const offered_body& body,
                   operation_id operation, outcome_callback&& done);
    entry& enter(proto::ticket ticket, operation_id operation);
    void keep_and_send(std::unique_ptr<outgoing> message, const proto::message_head& head,
                       operation_id operation, outcome_callback&& done);
    void send(proto::ticket ticket, const proto::message_head& head);
    void report_sent(std::uint64_t sequence);
    void send_waiting();
    void tell_outcomes(std::error_code code = {}, std::string_view if_sent = {},
                       std::string_view if_not = {}, bool is_blamed = false);
    void complete(proto::ticket ticket, publish_outcome outcome);
    void refuse(outcome_callback& done, publish_outcome why);
    void wake();
    void expire();
    void leave_silent_channel();
    void ask_for_channel(const std::shared_ptr<channel_core>& after);
    void reopen(session& connection);
    void arm_timer();

    // publisher_closing.cpp
    /// A close and a stop also wait for the messages that are published meanwhile.
    bool flushes_new() const {
        return flush_.is_stopping() || (flush_.is_waiting() && !close_waiters_.empty());
    }
    void add_to_flush(entry& message);
    void drop_messages(const failure& cause);
    bool cancel_close(operation_id operation);
    bool is_drained_to_close() const {
        return !close_waiters_.empty() && window_.awaited_count() == 0;
    }
    void close_when_drained(operation_id operation, close_callback done);
    void close_if_drained();

    std::shared_ptr<completion_queue> queue_;
    std::size_t unsent_bytes_max_;
    std::chrono::milliseconds expected_within_;
    keeper keeper_;
    std::shared_ptr<confirm_watch> watch_;
    std::shared_ptr<channel_core> channel_; ///< nullptr while there is none
    failure ended_;
    final_reason why_ended_;
    asio::steady_timer timer_;
    bool timer_armed_ = false;
    asio::steady_timer again_; ///< until it asks for another channel
    proto::growing_pause pause_{std::chrono::milliseconds{100}, std::chrono::seconds{30}};
    bool is_closing_ = false; ///< channel.close was sent

    proto::publish_window window_;
    std::vector<entry> entries_; ///< by ticket
    spare_messages spares_;      ///< freed whenever `timer_` expires
    std::unordered_map<operation_id, proto::ticket> cancellable_;
    waiters<> ready_waiters_;
    waiters<> drain_waiters_;
    waiters<> close_waiters_;
    flush_timer flush_;
    bool may_flush_new_ = flush_.is_stopping(); ///< saves each publish the test of `flushes_new`
    bool is_flushed_by_owner_ = false;
};

/// Completes when a message would be sent at once; does not suspend if that is now.
asio::awaitable<void> wait_ready(std::shared_ptr<publisher_core> core);

/// Opens a channel and puts it into confirm mode.
void open_confirming(connection_core& connection, operation_id operation, channel_callback done);
/// The same for a publisher that lives as long as its channel.
void open_publisher(connection_core& connection, const publisher_options& options,
                    operation_id operation, publisher_callback done);

} // namespace taskwire::detail

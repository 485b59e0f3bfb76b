#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include <taskwire/detail/async/completions.hpp>
#include <taskwire/detail/async/final_reason.hpp>
#include <taskwire/detail/async/waiters.hpp>
#include <taskwire/detail/session/outgoing.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire::detail {

class session;

/// A channel as its handles see it: routes what arrives to its publisher and its consumers, and
/// remembers why it closed.
///
/// *Lifetimes*: shared by handles and, while the channel lives, by the session.
/// *Thread safety*: everything but `get_strand`, `queue` and `id` only on the strand.
class channel_core : public std::enable_shared_from_this<channel_core> {
  public:
    channel_core(std::shared_ptr<session> owner, proto::channel_id id);

    const strand& get_strand() const { return queue_.get_strand(); }
    completion_queue& queue() const { return queue_; }
    proto::channel_id id() const { return id_; }
    session& owner() const { return *session_; }
    /// May a message go out now? If not, `on_writable` or `on_closed` will follow.
    bool is_writable(std::size_t unsent_bytes_max) const;
    /// Why the channel closed; nullptr while it has not.
    const std::shared_ptr<const close_reason>& reason() const { return reason_; }
    const final_reason& why_ended() const { return why_ended_; }
    /// What operations on the closed channel report.
    failure closed_failure() const;

    void cancel(operation_id operation);
    void request(proto::encoded_method method, operation_id operation, reply_callback done);
    /// Queues a message, or returns why it cannot be sent.
    failure publish(const proto::message_head& head, const offered_body& body);
    failure publish(outgoing message);
    /// Queues a method without a reply.
    /// Method: proto::sendable. Only some compilers would write that into the name of the symbol.
    template <class Method>
    settle_result send(const Method& method);
    void close(operation_id operation, close_callback done);
    /// The last handle is gone: closes the channel.
    void release(std::shared_ptr<void> held = {});
    /// Drops waiting handlers uncalled: the io_context is being destroyed.
    void abandon();

    void attach(std::shared_ptr<publisher_core> publisher) { publisher_ = std::move(publisher); }
    void attach(std::shared_ptr<rpc_core> calls) { calls_ = std::move(calls); }
    void attach(std::string consumer_tag, std::shared_ptr<consumer_core> consumer);
    /// Names the consumer whose consume-ok is due, or none. A stream can deliver before that reply.
    void expect(std::weak_ptr<consumer_core> consumer) { expected_ = std::move(consumer); }
    void detach(std::string_view consumer_tag);

    void on_delivery(const proto::event::delivery& delivery);
    void on_returned(const proto::event::returned& returned);
    void on_settled(const proto::event::settled& settled);
    void on_consumer_cancelled(std::string_view consumer_tag);
    void on_flow(bool active);
    /// Publishing may be possible again.
    void on_writable();
    /// The connection or the process is about to end.
    void on_last_write();
    /// The channel or the connection is about to be closed on this side.
    void on_closing();
    void on_closed(std::shared_ptr<const close_reason> reason);

  private:
    std::shared_ptr<session> session_;
    completion_queue& queue_; ///< the session's
    proto::channel_id id_;
    std::shared_ptr<const close_reason> reason_;
    final_reason why_ended_;
    std::shared_ptr<publisher_core> publisher_;
    std::shared_ptr<rpc_core> calls_;
    /// A consumer has several tags while its prefetch changes.
    std::map<std::string, std::shared_ptr<consumer_core>, std::less<>> consumers_;
    std::weak_ptr<consumer_core> expected_;
    waiters<> close_waiters_;
    bool flow_active_ = true;
};

/// Tries something that the broker may refuse, without risk to another channel: opens a channel,
/// lets `prepare` queue commands on it, sends `last` and closes it. Calls back with the outcome of
/// `last`, which also fails if the broker has refused an earlier command.
void try_on_side_channel(session& on, callback<channel_core&> prepare, proto::encoded_method last,
                         operation_id operation, close_callback done);

} // namespace taskwire::detail

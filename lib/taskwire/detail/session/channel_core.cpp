#include <taskwire/detail/session/channel_core.hpp>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/publishing/publisher_core.hpp>
#include <taskwire/detail/rpc/rpc_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/proto/find_consumer.hpp>

#include <set>

namespace taskwire::detail {
namespace {

/// Refuses a declaration that this broker accepts, but that would lose messages.
failure check_declaration(const proto::encoded_method& request, const broker_facts& facts) {
    if (!facts.discards_at_negative_limit || request.id != spec::queue::declare::id)
        return {};
    const auto method = proto::decoded<spec::queue::declare>(request.arguments);
    if (method.passive || method.arguments.get<std::int64_t>("x-delivery-limit").value_or(0) >= 0)
        return {};
    return failure_with(make_error_code(std::errc::operation_not_supported),
                        "with a negative x-delivery-limit, RabbitMQ 3 would discard a message of "
                        "queue '" +
                            std::string{method.queue} +
                            "' at its first requeue; leave the argument out, since this broker "
                            "has no default limit");
}

} // namespace

channel_core::channel_core(std::shared_ptr<session> owner, proto::channel_id id)
    : session_(std::move(owner)), queue_(session_->queue()), id_(id) {}

failure channel_core::closed_failure() const {
    if (reason_ && reason_->code)
        return {reason_->code, reason_};
    return {errc::channel_closed, reason_};
}

/// A closing channel takes nothing more: waiting messages may get another one.
bool channel_core::is_writable(std::size_t unsent_bytes_max) const {
    const auto& machine = session_->machine();
    return flow_active_ && !machine.blocked() && machine.is_open(id_) &&
           session_->ask_for_room(std::max<std::size_t>(unsent_bytes_max, 1)); // 0 would stop all
}

void channel_core::cancel(operation_id operation) {
    if (!close_waiters_.cancel(operation))
        session_->cancel(operation);
}

void channel_core::request(proto::encoded_method method, operation_id operation,
                           reply_callback done) {
    if (reason_)
        return done(closed_failure(), nullptr);
    if (const auto refusal = check_declaration(method, session_->facts()))
        return done(refusal, nullptr);
    session_->request(id_, std::move(method), operation, std::move(done));
}

failure channel_core::publish(const proto::message_head& head, const offered_body& body) {
    if (reason_)
        return closed_failure();
    return {session_->publish(id_, head, body).error};
}

failure channel_core::publish(outgoing message) {
    if (!reason_ && message.fault() != errc{})
        return {message.fault()};
    return publish(message.head(), message.offer_body());
}

template <class Method>
settle_result channel_core::send(const Method& method) {
    return to_settle_result(session_->send(id_, method));
}

template settle_result channel_core::send(const spec::basic::ack&);
template settle_result channel_core::send(const spec::basic::nack&);
template settle_result channel_core::send(const spec::basic::reject&);
template settle_result channel_core::send(const spec::basic::recover_async&);

void channel_core::close(operation_id operation, close_callback done) {
    if (reason_)
        return done({});
    close_waiters_.add(operation, std::move(done));
    session_->close_channel(id_);
}

void channel_core::release(std::shared_ptr<void> held) {
    close(0, [held = std::move(held)](const failure&) {});
}

void channel_core::abandon() {
    close_waiters_.abandon();
    calls_ = nullptr;
    if (const auto publisher = std::exchange(publisher_, nullptr))
        publisher->abandon();
    for (const auto& [tag, consumer] : std::exchange(consumers_, {}))
        consumer->abandon();
}

void channel_core::attach(std::string consumer_tag, std::shared_ptr<consumer_core> consumer) {
    consumers_.insert_or_assign(std::move(consumer_tag), std::move(consumer));
}

void channel_core::detach(std::string_view consumer_tag) {
    if (const auto found = consumers_.find(consumer_tag); found != consumers_.end())
        consumers_.erase(found);
}

/// Requeues a delivery without a consumer: if dropped, it would stay unacknowledged for ever. One
/// with an offset is for the expected consumer, or waits for the channel to close: RabbitMQ 3.10
/// closes the connection if a message of a stream is requeued.
void channel_core::on_delivery(const proto::event::delivery& delivery) {
    if (const auto found = proto::find_consumer(consumers_, delivery.method.consumer_tag);
        found != consumers_.end()) {
        found->second->on_delivery(delivery);
        return;
    }
    if (!delivery.message->properties.headers.value_or(table_view{}).find("x-stream-offset"))
        session_->hand_back(id_, delivery.method.delivery_tag);
    else if (const auto consumer = expected_.lock())
        consumer->on_delivery(delivery);
}

void channel_core::on_returned(const proto::event::returned& returned) {
    if (publisher_)
        publisher_->on_returned(returned);
    if (calls_)
        calls_->on_returned(returned);
}

void channel_core::on_settled(const proto::event::settled& settled) {
    if (publisher_)
        publisher_->on_settled(settled);
}

void channel_core::on_consumer_cancelled(std::string_view consumer_tag) {
    const auto found = consumers_.find(consumer_tag);
    if (found == consumers_.end())
        return;
    const auto consumer = found->second;
    consumers_.erase(found);
    consumer->on_cancelled_by_broker(consumer_tag);
}

void channel_core::on_flow(bool active) {
    flow_active_ = active;
    on_writable();
}

void channel_core::on_writable() {
    if (publisher_)
        publisher_->on_writable();
    if (calls_)
        calls_->on_writable();
}

void channel_core::on_last_write() {
    if (const auto publisher = publisher_)
        publisher->stop_probing();
}

/// Only consumers without acknowledgements share a channel, and those have nothing to requeue.
void channel_core::on_closing() {
    if (!consumers_.empty())
        consumers_.begin()->second->on_channel_closing();
}

void channel_core::on_closed(std::shared_ptr<const close_reason> reason) {
    reason_ = std::move(reason);
    why_ended_.set({{}, reason_});
    if (reason_->code && !session_->has_ended())
        log(queue_, log_level::warning, describe(*reason_),
            "channel " + std::to_string(id_.number));
    if (const auto calls = std::exchange(calls_, nullptr))
        calls->on_closed();
    if (const auto publisher = std::exchange(publisher_, nullptr))
        publisher->on_closed();
    std::set<const consumer_core*> notified;
    for (const auto& [tag, consumer] : std::exchange(consumers_, {}))
        if (notified.insert(consumer.get()).second)
            consumer->on_closed();
    close_waiters_.complete_all(close_outcome(reason_));
}

void try_on_side_channel(session& on, callback<channel_core&> prepare, proto::encoded_method last,
                         operation_id operation, close_callback done) {
    if (on.has_ended())
        return done({errc::connection_closed});
    on.open_channel(
        operation,
        [prepare = std::move(prepare), last = std::move(last), operation, done = std::move(done)](
            const failure& what, const std::shared_ptr<channel_core>& side) mutable {
            if (what)
                return done(what);
            prepare(*side);
            side->request(std::move(last), operation,
                          [side, done = std::move(done)](const failure& outcome,
                                                         const proto::event::reply*) mutable {
                              side->release();
                              done(outcome);
                          });
        });
}

} // namespace taskwire::detail

// The part of publisher_core that opens its channel, sends requests on it, and replaces it.
#include <taskwire/detail/publishing/publisher_core.hpp>

#include <taskwire/detail/publishing/confirm_watch.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/proto/rejection.hpp>

namespace taskwire::detail {

void publisher_core::bind(std::shared_ptr<channel_core> channel) {
    channel_ = std::move(channel);
    channel_->attach(shared_from_this());
    window_.on_opened(coarse_now());
    send_waiting();
    arm_timer();
}

/// Messages that are never confirmed take up room in the window until their channel closes. So if
/// all unconfirmed messages are overdue, a client's publisher replaces its channel.
void publisher_core::leave_silent_channel() {
    if (keeper_.on_unbound && window_.is_overdue() && is_writable())
        channel_->owner().close_channel(channel_->id());
}

/// Asks for a new channel after a pause; it is used when the last channel closed before its first
/// message. Other closes need no pause, because each one counts against a message, which ends the
/// cycle. A broker that closes unused channels would cause a busy loop. If the connection is lost
/// during the pause, the client's recovery provides the channel.
void publisher_core::ask_for_channel(const std::shared_ptr<channel_core>& after) {
    again_.expires_after(pause_.next());
    again_.async_wait([self = shared_from_this(), after](std::error_code stopped) {
        if (!stopped && !self->ended_ && !after->owner().has_ended())
            self->keeper_.on_unbound();
    });
}

void publisher_core::reopen(session& connection) {
    open_confirming(
        connection, 0,
        [self = shared_from_this()](const failure& fault, std::shared_ptr<channel_core> opened) {
            if (fault)
                self->end(fault);
            else if (self->ended_)
                opened->release();
            else
                self->bind(std::move(opened));
        });
}

void publisher_core::on_closed() {
    if (watch_)
        watch_->on_channel_closed(channel_->id());
    const auto why = channel_->closed_failure();
    const bool was_unused = window_.is_unused() && !channel_->owner().has_ended();
    const proto::rejected_names names{*channel_->reason()};
    window_.on_lost(*channel_->reason(), channel_->owner().has_ended(), coarse_now(),
                    [&](proto::ticket which) {
                        const auto& kept = entries_[which].message;
                        return kept && names.match(kept->head());
                    });
    const auto last = std::exchange(channel_, nullptr);
    const auto text = describe(why);
    tell_outcomes(why.code, text, text, /*is_blamed=*/true);
    if (ended_) // the publisher ended before its channel, because its client was closed
        return wake();
    const bool may_reopen = window_.was_size_refused() && !was_unused && !last->owner().has_ended();
    if (!(keeper_.on_unbound || may_reopen) || is_closing_ || is_drained_to_close())
        return end(why);
    wake();
    if (!keeper_.on_unbound)
        return reopen(last->owner());
    if (was_unused)
        return ask_for_channel(last);
    pause_.reset();
    keeper_.on_unbound();
}

void publisher_core::request(proto::encoded_method method, operation_id operation,
                             reply_callback done) {
    if (!channel_)
        return done({errc::channel_closed}, nullptr);
    if (keeper_.send_request)
        return keeper_.send_request(*channel_, std::move(method), operation, std::move(done));
    channel_->request(std::move(method), operation, std::move(done));
}

template <class Method>
settle_result publisher_core::settle(proto::channel_id where, const Method& method) {
    return channel_ ? to_settle_result(channel_->owner().send(where, method))
                    : settle_result::stale;
}
template settle_result publisher_core::settle(proto::channel_id, const spec::basic::ack&);
template settle_result publisher_core::settle(proto::channel_id, const spec::basic::nack&);
template settle_result publisher_core::settle(proto::channel_id, const spec::basic::reject&);

void open_confirming(connection_core& connection, operation_id operation, channel_callback done) {
    connection.open_channel(
        operation, [operation, done = std::move(done)](
                       const failure& fault, const std::shared_ptr<channel_core>& channel) mutable {
            if (fault)
                return done(fault, nullptr);
            channel->request(proto::encode_method(spec::confirm::select{}), operation,
                             [channel, done = std::move(done)](const failure& refusal,
                                                               const proto::event::reply*) mutable {
                                 if (refusal)
                                     channel->release();
                                 done(refusal, refusal ? nullptr : channel);
                             });
        });
}

void open_publisher(connection_core& connection, const publisher_options& options,
                    operation_id operation, publisher_callback done) {
    auto core = std::make_shared<publisher_core>(connection.queue(), options);
    open_confirming(connection, operation,
                    [core = std::move(core), done = std::move(done)](
                        const failure& fault, std::shared_ptr<channel_core> channel) mutable {
                        if (!fault)
                            core->bind(std::move(channel));
                        done(fault, fault ? nullptr : core);
                    });
}

} // namespace taskwire::detail

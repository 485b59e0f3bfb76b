// The part of consumer_core that ends a consumer, for all three APIs. The settlements that it has
// sent are the machine's concern: see proto/connection_closing.cpp.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/consuming/handler_pool.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/server_version.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void consumer_core::close(operation_id operation, close_callback done) {
    const auto own_channel = channel_;
    if (!own_channel || own_channel->reason()) {
        end({errc::channel_closed});
        return done({});
    }
    if (const auto pool = pool_.lock())
        pool->on_closing();
    leave_keeper(); // not to be started again
    let_input_go(); // what still comes is dropped
    // It ends with its channel, even if it has not begun there.
    own_channel->attach(consumer_tag_, shared_from_this());
    own_channel->close(operation, std::move(done));
    drop_stale_deliveries();
}

void consumer_core::limit_commit_wait(time_point deadline) const {
    if (channel_)
        channel_->owner().limit_commit_wait(channel_->id(), deadline);
}

void consumer_core::drain(const drain_request& request, operation_id operation,
                          close_callback done) {
    if (const auto pool = pool_.lock())
        pool->drain(request, operation, std::move(done));
    else
        close(operation, std::move(done));
}

void consumer_core::leave_keeper() {
    if (const auto owner = std::exchange(keeper_, {}); owner.on_ended)
        owner.on_ended();
}

void consumer_core::release(std::shared_ptr<void> held) {
    close_callback done = [held = std::move(held)](const failure&) {};
    if (shares_channel_)
        return stop(0, std::move(done));
    close(0, std::move(done));
}

/// A consumer with a large prefetch stays, because its cancel is the barrier for the last
/// settlements. So does one whose standby must not overtake it.
void consumer_core::wind_down() {
    const bool stays = prefetches(proto::pending_settlements::forwarded_max + 1) ||
                       options().on_close == on_close::keep_order ||
                       declared_.has_single_active_consumer;
    if (options().no_ack || !stays)
        stop(0, [](const failure&) {});
}

/// Before RabbitMQ 4.3 every way back to a quorum queue counts as a failure.
void consumer_core::requeue_unseen() {
    session& connection = channel_->owner();
    if (!options().no_ack && !position_.is_likely(what_.arguments) &&
        server_version(connection.server_properties()) >= std::array{4U, 3U, 0U})
        connection.requeue_unseen(channel_->id(), tags_.seen, may_cancel_to_requeue());
}

/// AMQP has no harmless way to ask whether a queue has a single active consumer.
bool consumer_core::may_cancel_to_requeue() const {
    if (options().on_close != on_close::automatic)
        return options().on_close == on_close::keep_attempts;
    if (declared_.is_known)
        return !declared_.has_single_active_consumer;
    // Deliveries that are still on their way have probably failed as often as the last one.
    const bool expects_failed =
        tags_.failed != 0 && tags_.failed == tags_.received && prefetches(2);
    return tags_.failed > tags_.seen || expects_failed;
}

} // namespace taskwire::detail

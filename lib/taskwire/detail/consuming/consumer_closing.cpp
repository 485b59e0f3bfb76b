// The part of consumer_core that carries out `plan_ending`, for all three APIs. proto::connection
// makes sure that the broker keeps the settlements that were already sent; see
// proto/connection_closing.cpp.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/saving/delivery_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

/// The close first waits for the saver's copies. If the caller cancels that wait, the channel is
/// still closed.
void consumer_core::close(operation_id operation, close_callback done) {
    request_end();
    notify(consumer_event::close_requested);
    if (!saver_)
        return close_channel(operation, std::move(done));
    leave_keeper();
    saver_->close(operation, [self = shared_from_this(), operation,
                              done = std::move(done)](const failure& cancelled) mutable {
        if (!cancelled)
            return self->close_channel(operation, std::move(done));
        self->close_channel(0, [](const failure&) {});
        done(cancelled);
    });
}

void consumer_core::close_channel(operation_id operation, close_callback done) {
    const auto own_channel = channel_;
    if (!own_channel || own_channel->reason()) {
        end({errc::channel_closed});
        return done({});
    }
    notify(consumer_event::closing);
    leave_keeper(); // not to be started again
    let_input_go(); // what still comes is dropped
    // Attach the consumer, so that it ends with the channel even if it has not subscribed yet.
    own_channel->attach(consumer_tag_, shared_from_this());
    own_channel->close(operation, std::move(done));
    drop_stale_deliveries();
}

void consumer_core::limit_commit_wait(time_point deadline) const {
    if (channel_)
        channel_->owner().limit_commit_wait(channel_->id(), deadline);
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

bool consumer_core::has_free_requeue() const {
    return channel_->owner().facts().has_free_requeue;
}

consumer_ending consumer_core::ending() const {
    // Deliveries that are still in flight have probably failed as often as the last one that
    // arrived. If none has arrived yet, assume that they have failed before.
    const auto is_last = [this](std::uint64_t tag) { return tag != 0 && tag == tags_.received; };
    const bool expects_more =
        prefetches(2) || !replaced_tag_.empty() || is_stale({channel_->id(), tags_.received});
    const bool has_endangered_delivery = tags_.counted > tags_.seen || tags_.received == 0 ||
                                         (is_last(tags_.counted) && expects_more);
    const bool has_last_attempt = declared_.is_last_attempt(0) || tags_.last_attempt > tags_.seen ||
                                  is_last(tags_.last_attempt) ||
                                  (saver_ && saver_->needs_free_requeue());
    return plan_ending(options(),
                       {.declared = declared_,
                        .is_certainly_stream = is_certainly_stream(),
                        .is_likely_stream = position_.is_likely(what_.arguments),
                        .uses_priorities = what_.arguments.find("x-priority").has_value(),
                        .has_free_requeue = has_free_requeue(),
                        .has_endangered_delivery = has_endangered_delivery,
                        .has_last_attempt = has_last_attempt});
}

void consumer_core::wind_down() {
    if (ending().may_cancel_early)
        stop(0, [](const failure&) {});
}

/// A consumer that stays subscribed drops the deliveries that still arrive. The broker requeues
/// them when the channel closes.
void consumer_core::stop_for_drain(close_callback done) {
    if (ended_ || !life_.is(state::consuming))
        return stop(0, std::move(done));
    if (!ending().keeps_order) {
        channel_->owner().expect_crossing_deliveries(channel_->id());
        return stop(0, std::move(done));
    }
    life_.want(aim::end);
    end({errc::cancelled});
    done({});
}

void consumer_core::give_back(const delivery& message) {
    const bool is_charged = has_counted_attempts(message) && !is_stale(message) &&
                            !options().no_ack &&
                            (leaves_requeues_to_close() || !has_free_requeue());
    return_unfinished(message, message.redelivered());
    if (is_charged)
        warn_of_spent_attempt();
}

/// A delivery that may be from a stream is left unsettled until the channel closes.
void consumer_core::return_unfinished(delivery_id message, bool is_redelivered) {
    if (!options().no_ack && !may_be_from_stream(is_redelivered) && !is_stale(message) &&
        !leaves_requeues_to_close())
        settle(message.channel, spec::basic::nack{message.delivery_tag, false, true});
}

void consumer_core::on_channel_closing() {
    request_end();
    notify(consumer_event::close_requested);
    if (const auto unseen = ending().unseen; unseen != unseen_deliveries::leave)
        channel_->owner().requeue_unseen(channel_->id(), tags_.seen,
                                         unseen == unseen_deliveries::cancel_and_requeue);
    if (tags_.counted > tags_.seen && !options().no_ack &&
        !is_stale({channel_->id(), tags_.counted}))
        warn_of_spent_attempt();
}

} // namespace taskwire::detail

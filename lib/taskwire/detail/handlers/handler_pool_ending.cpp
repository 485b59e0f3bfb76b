// The part of handler_pool that drains, and that completes `run`.
#include <taskwire/detail/handlers/handler_pool.hpp>

#include <algorithm>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void handler_pool::on_event(consumer_event event) {
    const auto self = event == consumer_event::abandoned ? shared_from_this() : nullptr;
    while (event == consumer_event::close_requested && !reports_.empty())
        finish_calls(reports_.pop_front());
    if (event == consumer_event::close_requested || event == consumer_event::recalled)
        recall();
    if (event == consumer_event::closing && !is_finished_ && !result_) // else the pool closes it
        is_closed_by_user_ = true;
    driver_->on_event(event);
}

void handler_pool::drain(const drain_request& request, operation_id operation,
                         close_callback done) {
    if (result_)
        return done(result_);
    const bool is_from_handler = std::ranges::any_of(
        loops_, [&](const loop_state& each) { return request.is_awaited_by(each.coroutine); });
    if (is_from_handler || (remote_ && remote_->is_source_of(request)))
        done({});
    else
        drain_waiters_.add(operation, std::move(done));
    begin_drain();
}

/// A cancelled `run` still waits for its handlers: they may refer to the caller's variables.
bool handler_pool::cancel(operation_id operation) {
    if (operation != operation_)
        return drain_waiters_.cancel(operation);
    begin_drain();
    return true;
}

/// Unstarted deliveries go back after the cancel, so that other consumers get them.
void handler_pool::begin_drain() {
    if (std::exchange(is_draining_, true) || is_finished_)
        return;
    const auto advance = [weak = std::weak_ptr{driver_}](const failure&) {
        if (const auto driver = weak.lock())
            driver->advance();
    };
    if (options_.on_drain == on_drain::finish_started && !consumer().options().no_ack) {
        recall();
        driver_->machine().return_unstarted();
    }
    consumer().stop_for_drain(advance);
    driver_->machine().on_interrupted();
    driver_->advance();
    give_up_at(deadline_after(options_.drain_timeout));
}

void handler_pool::give_up_at(time_point deadline) {
    drain_timer_.expires_at(deadline);
    drain_timer_.async_wait([self = shared_from_this()](std::error_code stopped) {
        if (!stopped && !self->is_finished_)
            self->give_up({errc::drain_timed_out});
    });
}

void handler_pool::give_up(failure why) {
    result_ = std::move(why);
    consumer().close(0, [](const failure&) {});
    consumer().end(result_);
    drain_waiters_.complete_all(result_);
    driver_->machine().stop();
    driver_->set_handlers(0, handler_->batching());
    for (auto& each : loops_)
        if (each.is_calling)
            each.give_up.emit(asio::cancellation_type::terminal);
    if (remote_)
        remote_->cancel_coroutines();
    give_up_at(never);
    update_soon();
}

/// `run` completes only after the channel's close-ok, which shows that the broker has read all
/// acknowledgements. For a client's consumer, losing the channel is not an error, even during this
/// close.
void handler_pool::close_if_finished() {
    if (is_finished_ || loops_left_ != 0 || remote_count_ != 0 ||
        (!result_ && (reply_count_ != 0 || !driver_->machine().is_exhausted())))
        return;
    is_finished_ = true;
    if (const auto remote = std::exchange(remote_, nullptr))
        remote->close();
    note_end(consumer().ended());
    drain_timer_.cancel();
    consumer().close(0, [self = shared_from_this()](const failure& unread) {
        if (unread || !self->consumer().belongs_to_client())
            self->note_end(self->consumer().channel()->closed_failure());
        self->consumer().listener() = {};
        self->done_(self->result_);
        self->drain_waiters_.complete_all(self->result_);
    });
}

void handler_pool::note_end(const failure& why) {
    const auto& on = *consumer().channel();
    const bool is_lost_while_closing =
        is_closed_by_user_ && why.reason && why.reason == on.reason() && on.owner().has_ended();
    if (!result_ && !is_orderly(why, on) && !is_lost_while_closing)
        result_ = driver_->with_remedy(why);
}

} // namespace taskwire::detail

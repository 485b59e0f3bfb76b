// The part of client_core that delays its end for the messages in flight.
#include <taskwire/detail/recovery/client_core.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/async/pending_copies.hpp>

namespace taskwire::detail {

bool client_core::flush(flush_scope scope, flush_callback done) {
    struct countdown {
        std::size_t left = 0;
        std::size_t dropped_count = 0;
        flush_callback done;
    };
    const auto pending = std::make_shared<countdown>();
    const auto add_part = [&pending] {
        ++pending->left;
        return [pending](std::size_t dropped_count) {
            pending->dropped_count += dropped_count;
            if (--pending->left == 0 && pending->done)
                pending->done(pending->dropped_count);
        };
    };
    for (const auto& [id, each] : publishers_)
        each.core->flush(scope, add_part());
    for (const auto& [operation, flush_owner] : close_delays_)
        if (flush_owner)
            flush_owner(scope, add_part());
    if (pending->left == 0)
        return false;
    pending->done = std::move(done);
    if (!is_connected()) // the pause before the next attempt may outlast the flush
        queue_->push([self = shared_from_this()] { self->retry_now(); });
    return true;
}

/// A `flush_timeout` of zero means that a close does not wait for messages. It is not applied after
/// a stop request, where it would fail every message that the last handler publishes.
void client_core::on_stop_requested() {
    auto& shared = queue_->records();
    if (shared.flush_timeout <= std::chrono::milliseconds::zero())
        return;
    shared.stop_time.emplace(shared.flush_timeout, shared.flush_count, now());
    for (const auto& [id, each] : publishers_)
        each.core->flush(flush_scope::all, {});
    for (const auto& [operation, flush_owner] : close_delays_)
        if (flush_owner)
            flush_owner(flush_scope::all, {});
}

/// The client works as usual meanwhile, so the handler of an outcome can still acknowledge.
void client_core::delay_close_by_flush(flush_callback on_flushed) {
    const auto delay = next_operation();
    auto allow = [weak = weak_from_this(), delay,
                  on_flushed = std::move(on_flushed)](std::size_t dropped_count) mutable {
        const auto self = weak.lock();
        if (!self)
            return;
        on_flushed(dropped_count);
        self->queue_->push([self, delay] { self->allow_close(delay, {}); });
    };
    if (flush(flush_scope::all, std::move(allow)))
        close_delays_.emplace(delay, nullptr);
}

void client_core::close(operation_id operation, close_callback done) {
    delay_close_by_flush(
        [this](std::size_t count) { dropped_count_ = std::max(dropped_count_, count); });
    close_at_once(operation, std::move(done));
}

void client_core::release(const std::shared_ptr<void>& /*held*/) {
    if (closing_)
        return;
    delay_close_by_flush(&print_flush_failure);
    close_at_once(0, {});
}

void client_core::close_at_once(operation_id operation, close_callback done) {
    if (done)
        wait_closed(operation, [this, done = std::move(done)](const failure& cancelled) mutable {
            if (cancelled)
                return done(cancelled);
            // Queued after the handlers of the last outcomes, which may drop a failure unread.
            queue_->push([self = shared_from_this(), done = std::move(done)]() mutable {
                done(self->take_close_result());
            });
        });
    closing_ = operation;
    closing_waiters_.complete_all({});
    if (close_delays_.empty())
        stop_after_copies();
}

/// The copies are flushed last, because the consumers keep running during the other delays and may
/// add copies.
void client_core::stop_after_copies() {
    if (const auto copies = queue_->records().copies.lock(); copies && !has_ended())
        copies->flush([self = shared_from_this()] { self->stop(); });
    else
        stop();
}

/// Only the first close reports failed messages, even if the program drops further outcomes unread
/// after that.
failure client_core::take_close_result() {
    if (std::exchange(has_reported_close_, true))
        return close_failure();
    if (dropped_count_ != 0)
        return flush_failure(dropped_count_, reason_of(unfinished_).text);
    if (auto unread = queue_->records().unread.take_all())
        return unread;
    return unfinished_ ? unfinished_ : close_failure();
}

void client_core::delay_close(operation_id operation, close_callback on_closing,
                              flusher flush_owner) {
    close_delays_.emplace(operation, std::move(flush_owner));
    if (closing_)
        on_closing({});
    else
        closing_waiters_.add(operation, std::move(on_closing));
}

void client_core::allow_close(operation_id operation, const failure& unfinished) {
    closing_waiters_.cancel(operation);
    close_delays_.erase(operation);
    if (closing_ && !unfinished_)
        unfinished_ = unfinished;
    if (closing_ && close_delays_.empty())
        stop_after_copies();
}

} // namespace taskwire::detail

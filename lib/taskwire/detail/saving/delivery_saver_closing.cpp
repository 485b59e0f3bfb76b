// The part of delivery_saver that delays a cancel or a close until it loses no message.
#include <taskwire/detail/saving/delivery_saver.hpp>

#include <utility>

#include <taskwire/detail/session/channel_core.hpp>

namespace taskwire::detail {
namespace {

/// The longest expected time from a settlement to the arrival of the next delivery.
constexpr std::chrono::milliseconds delivery_time_max{500};

} // namespace

bool delivery_saver::await_deliveries(callback<> done) {
    const auto deadline = active_at_ + delivery_time_max;
    if (!has_seen_dead_letter_ || kind_ == queue_kind::other || is_delivery_wait_over_ ||
        deadline <= now() || !owner_.expects_deliveries())
        return false;
    delivery_waiters_.push_back(std::move(done));
    if (delivery_waiters_.size() == 1) {
        delivery_timer_.expires_at(deadline);
        delivery_timer_.async_wait([self = loops_.hold(*this)](std::error_code stopped) {
            if (!stopped)
                self->end_delivery_wait();
        });
    }
    return true;
}

/// Once the prefetch is full, no delivery is in flight, so a cancel is safe. The waiters run at
/// once, before another settlement lets the broker send again.
void delivery_saver::on_delivery() {
    active_at_ = now();
    if (!delivery_waiters_.empty() && !owner_.expects_deliveries())
        end_delivery_wait();
}

void delivery_saver::end_delivery_wait() {
    delivery_timer_.cancel();
    is_delivery_wait_over_ = true;
    for (auto& done : std::exchange(delivery_waiters_, {}))
        done();
    is_delivery_wait_over_ = false;
}

void delivery_saver::flush(callback<> done) {
    close(0, [done = std::move(done)](const failure&) mutable { done(); });
}

void delivery_saver::close(operation_id operation, close_callback done) {
    close_waiters_.add(
        operation, [queue = queue_, done = std::move(done)](const failure& cancelled) mutable {
            queue->push([cancelled, done = std::move(done)]() mutable { done(cancelled); });
        });
    lifetime_.async_wait([held = loops_.hold(*this)](std::error_code) {});
    if (!std::exchange(is_closing_, true)) {
        flush_.add(copying_count_, weak_from_this());
        for (auto& [id, each] : entries_)
            if (each.is_with_owner())
                save(each);
            else if (each.delay)
                each.delay->timer.cancel();
    }
    continue_closing();
}

void delivery_saver::continue_closing() {
    if (!is_closing_ || copying_count_ != 0 || await_deliveries([this] { continue_closing(); }))
        return;
    close_waiters_.complete_all({});
    lifetime_.cancel();
}

void delivery_saver::give_up() {
    is_closing_ = true;
    for (auto next = entries_.begin(); next != entries_.end();)
        if (entry& original = (next++)->second; original.is_being_saved())
            on_refused(original, {errc::messages_unconfirmed});
    overdue_timer_.cancel();
    update_hold();
    continue_closing();
}

/// The last wait has ended, or the io_context is being destroyed.
void delivery_saver::abandon() {
    close_waiters_.abandon();
    const auto dropped = std::exchange(delivery_waiters_, {});
}

} // namespace taskwire::detail

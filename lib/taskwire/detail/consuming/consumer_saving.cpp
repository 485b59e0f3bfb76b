// The part of consumer_core that works with its delivery_saver, once it needs one.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/async/delivery_hold.hpp>
#include <taskwire/detail/saving/delivery_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>
#include <taskwire/detail/task_format/task_delay.hpp>

namespace taskwire::detail {

delivery_saver& consumer_core::saver() {
    if (saver_)
        return *saver_;
    const auto bind = [weak = weak_from_this()](auto member) {
        return [weak, member](auto&&... arguments) {
            if (const auto self = weak.lock())
                ((*self).*member)(std::forward<decltype(arguments)>(arguments)...);
        };
    };
    saver_ = delivery_saver::make(*queue_, queue_name(), what_.failed_queue,
                                  {.hand_over = bind(&consumer_core::put_back),
                                   .on_overdue = bind(&consumer_core::go_on_beside_copies),
                                   .expects_deliveries = [weak = weak_from_this()] {
                                       const auto self = weak.lock();
                                       return self && self->expects_deliveries();
                                   }});
    return *saver_;
}

bool consumer_core::may_save() const {
    return options().save_at_delivery_limit && !options().no_ack &&
           queue_->records().saves_at_delivery_limit &&
           has_default_limit(declared_, channel_->owner().facts());
}

bool consumer_core::has_temporary_queue() const {
    return queue_name().starts_with("amq.") || declared_.is_exclusive || declared_.is_auto_delete;
}

bool consumer_core::is_intercepted(delivery& message) {
    const bool is_at_risk = is_near_limit(message.redelivered(), message.headers()) && may_save();
    const bool is_taken =
        is_at_risk ? saver().intercept(channel_, message, declared_) : is_postponed(message);
    if (saver_)
        saver_->on_delivery();
    return is_taken;
}

/// Returns true if the saver has taken a delayed task that is not due yet. A consumer on demand
/// never postpones tasks, because each delivery counts towards its demand, as with basic.get.
bool consumer_core::is_postponed(delivery& message) {
    if (!options().postpone_early_tasks || !queue_->records().postpones_early_tasks ||
        options().no_ack || options().on_demand || ended_)
        return false;
    const auto delay = task_format::delay_of(message, std::chrono::system_clock::now());
    if (delay.time.count() <= 0 || has_temporary_queue() || message.stream_offset() ||
        task_format::has_failed_elsewhere(message, queue_name()))
        return false;
    saver().postpone(channel_, std::move(message), delay,
                     deadline_after(safe_holding_time(consumer_timeout())),
                     options().prefetch_count);
    return true;
}

void consumer_core::move_to_failed_queue(delivery message, const std::string& cause,
                                         std::uint64_t attempt_count,
                                         callback<const delivery&> on_refused) {
    saver().move_to_failed_queue(channel_, std::move(message), cause, attempt_count,
                                 options().no_ack, std::move(on_refused));
}

bool consumer_core::cannot_requeue(delivery_id message) const {
    return saver_ && saver_->cannot_requeue(message);
}

std::size_t consumer_core::unsettled_count() const {
    const auto count = channel_->owner().machine().unacknowledged_count(channel_->id());
    return count - std::min(count, saver_ ? saver_->taken_count() : 0);
}

/// The message counts as newly arrived, but keeps its place among those that wait.
void consumer_core::put_back(delivery&& message) {
    set_arrival(message, now());
    ready_bytes_ += message.size();
    ready_.push_back(std::move(message));
    for (auto place = ready_.size() - 1;
         place > 0 && delivery_order{}(ready_[place], ready_[place - 1]); --place)
        std::swap(ready_[place], ready_[place - 1]);
    serve_waiters();
}

void consumer_core::follow_holds() {
    delivery_hold::of(*queue_).subscribe(weak_from_this(), [this] { update_hold(); });
    update_hold();
}

/// A consumer without a prefetch limit ignores holds unless it has a saver itself. The broker would
/// keep sending during another consumer's hold, and the buffer could overflow.
void consumer_core::update_hold() {
    const bool has_limit = !options().no_ack && options().prefetch_count != 0;
    const bool is_holding = delivery_hold::of(*queue_).is_on() && (has_limit || saver_);
    if (std::exchange(is_holding_, is_holding) == is_holding)
        return;
    notify(consumer_event::recalled);
    serve_waiters();
}

void consumer_core::go_on_beside_copies() {
    if (!options().no_ack && prefetch_sent_ != 0)
        renew_prefetch();
}

bool consumer_core::expects_deliveries() const {
    const bool is_subscribed = life_.is(state::consuming) || life_.is(state::cancelling);
    const auto used = channel_->owner().machine().used_prefetch(channel_->id());
    return is_subscribed && !channel_->reason() && (prefetch_sent_ == 0 || used < prefetch_sent_);
}

bool consumer_core::delays_cancel(void (consumer_core::*cancel_again)()) {
    return saver_ && saver_->await_deliveries(
                         [self = shared_from_this(), cancel_again] { ((*self).*cancel_again)(); });
}

} // namespace taskwire::detail

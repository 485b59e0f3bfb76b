// The part of consumer_core that works with its delivery_saver, once it needs one.
#include <taskwire/detail/consuming/consumer_core.hpp>

#include <taskwire/detail/saving/delivery_saver.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/session.hpp>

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
    saver_ = delivery_saver::make(*queue_, queue_name(),
                                  {.hand_over = bind(&consumer_core::put_back),
                                   .set_holding = bind(&consumer_core::set_holding),
                                   .on_overdue = bind(&consumer_core::go_on_beside_copies),
                                   .expects_deliveries = [weak = weak_from_this()] {
                                       const auto self = weak.lock();
                                       return self && self->expects_deliveries();
                                   }});
    return *saver_;
}

bool consumer_core::is_intercepted(delivery& message) {
    const bool is_at_risk = limit_watch::is_near_limit(message.redelivered(), message.headers()) &&
                            options().save_at_delivery_limit && !options().no_ack &&
                            queue_->records().saves_at_delivery_limit &&
                            limit_watch::applies_to(declared_, channel_->owner().facts());
    const bool is_taken = is_at_risk && saver().intercept(channel_, message, declared_);
    if (saver_)
        saver_->on_delivery();
    return is_taken;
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
    return count - std::min(count, saver_ ? saver_->copying_count() : 0);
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

void consumer_core::set_holding(bool is_holding) {
    is_holding_ = is_holding;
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

#include <taskwire/detail/consuming/lookahead.hpp>

#include <algorithm>

namespace taskwire::detail {

lookahead::lookahead(consumer_core& consumer, failed_deliveries& failed, call_queue& calls,
                     start_rule may_start)
    : consumer_(consumer), failed_(failed), calls_(calls), may_start_(std::move(may_start)) {
    calls_.use_lookahead(consumer_.is_end_requested());
}

void lookahead::top_up() {
    if (!consumer_.has_ready() || consumer_.is_end_requested())
        return;
    for (auto count = calls_.lookahead_size();
         count < count_max && consumer_.has_ready() && may_lend(consumer_.ready().front()); ++count)
        lent_.push_back(consumer_.take());
    calls_.extend_lookahead(lent_);
}

/// A redelivery may be near its delivery limit, and the saver must know whether it was seen.
bool lookahead::may_lend(const delivery& message) const {
    return !message.redelivered() && message.size() <= delivery_size_max && may_start_(message);
}

void lookahead::recall() {
    auto deliveries = calls_.take_lookahead();
    if (deliveries.empty())
        return;
    consumer_.set_last_seen_tag(deliveries.front().delivery_tag() - 1);
    consumer_.take_back(std::move(deliveries));
}

/// A handler may have settled its delivery itself, without waiting for the result. That operation
/// is already queued on the strand, so the acknowledgement is posted behind it.
void lookahead::on_finished(std::vector<delivery>& deliveries) {
    if (deliveries.empty())
        return;
    finished_.push_back(std::exchange(deliveries, {}));
    post_to(consumer_.get_strand(), [weak = weak_from_this()] {
        if (const auto self = weak.lock()) {
            self->acknowledge(self->finished_.front());
            self->finished_.pop_front();
        }
    });
}

void lookahead::flush() {
    std::vector<delivery> latest;
    calls_.take_finished(latest);
    on_finished(latest);
    if (consumer_.has_queued_settlement())
        return;
    for (auto& deliveries : finished_)
        acknowledge(deliveries);
}

/// Acknowledgements are merged only in the order of their tags.
void lookahead::acknowledge(std::vector<delivery>& deliveries) {
    std::ranges::sort(deliveries, delivery_order{});
    failed_.acknowledge(deliveries);
    deliveries.clear();
}

} // namespace taskwire::detail

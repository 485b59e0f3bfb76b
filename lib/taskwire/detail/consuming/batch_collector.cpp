#include <taskwire/detail/consuming/batch_collector.hpp>

#include <algorithm>
#include <utility>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/consuming/delivery_order.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::detail {

batch_collector::batch_collector(consumer_core& consumer, const batch_options& options)
    : consumer_(consumer), options_(options), timer_(consumer.get_strand()) {}

void batch_collector::next(operation_id operation, batch_waiters::done_callback done) {
    if (waiters_.empty())
        waiting_since_ = now();
    waiters_.add(operation, std::move(done));
    serve_waiters();
}

std::vector<delivery> batch_collector::take() {
    std::vector<delivery> batch;
    if (!consumer_.has_ready())
        return batch;
    const auto& ready = consumer_.ready();
    const bool is_redelivered = ready.front().redelivered();
    const auto size_max =
        is_single(ready.front()) ? 1 : std::min<std::size_t>(options_.size_max, ready.size());
    batch.reserve(size_max);
    while (batch.size() < size_max && ready.front().redelivered() == is_redelivered)
        batch.push_back(consumer_.take());
    return batch;
}

void batch_collector::split(std::span<const delivery> batch) {
    last_single_ = std::max(last_single_, batch.back().id(), delivery_order{});
    consumer_.take_back(clones_of(batch));
}

void batch_collector::serve_waiters() {
    while (!waiters_.empty() && consumer_.has_ready() && is_complete())
        waiters_.complete_first({}, take());
    if (consumer_.has_ended()) {
        timer_.cancel();
        if (consumer_.ready().empty())
            waiters_.complete_all(consumer_.ended());
    } else if (!waiters_.empty() && !is_raising_prefetch_) {
        if (wanted_prefetch_ != 0 && !consumer_.is_ending() && consumer_.is_prefetch_used_up())
            raise_prefetch();
        else if (!is_timer_armed_ && consumer_.has_ready())
            arm_timer();
    }
}

bool batch_collector::is_single(delivery_id message) const {
    return !delivery_order{}(last_single_, message);
}

/// True if no further delivery can join the next batch.
bool batch_collector::is_complete() const {
    const auto& ready = consumer_.ready();
    return ready.size() >= options_.size_max || is_single(ready.front()) ||
           ready.front().redelivered() != ready.back().redelivered() || consumer_.is_ending() ||
           (wanted_prefetch_ == 0 && !is_raising_prefetch_ && consumer_.is_prefetch_used_up());
}

/// The wait starts no earlier than a handler's return, whose acknowledgements let the broker send
/// the rest of the batch.
time_point batch_collector::deadline() const {
    const auto start = std::max(waiting_since_, arrival_of(consumer_.ready().front()));
    return proto::saturating_add(start, options_.wait_max);
}

/// A refusal ends the consumer.
void batch_collector::raise_prefetch() {
    is_raising_prefetch_ = true;
    const auto count =
        std::max(std::exchange(wanted_prefetch_, 0), consumer_.options().prefetch_count);
    const auto go_on = [this, consumer = consumer_.weak_from_this()] {
        if (const auto owner = consumer.lock()) {
            is_raising_prefetch_ = false;
            serve_waiters();
        }
    };
    consumer_.set_prefetch(
        count, 0, [&queue = consumer_.queue(), go_on](const failure&) { queue.push(go_on); });
}

/// A later batch has a later deadline, so a batch that fills up in time leaves the timer running.
void batch_collector::arm_timer() {
    is_timer_armed_ = true;
    timer_.expires_at(deadline());
    timer_.async_wait([this, consumer = consumer_.weak_from_this()](std::error_code) {
        if (const auto owner = consumer.lock())
            on_timer();
    });
}

void batch_collector::on_timer() {
    is_timer_armed_ = false;
    if (!waiters_.empty() && !is_raising_prefetch_ && consumer_.has_ready() && deadline() <= now())
        waiters_.complete_first({}, take());
    serve_waiters();
}

} // namespace taskwire::detail

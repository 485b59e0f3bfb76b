#include <commands/worker/scheduler/ack_queue.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

constexpr std::chrono::milliseconds gathering_time_max{1};

} // namespace

ack_queue::ack_queue(const scheduler_options& options, action_queue& actions)
    : actions_(actions),
      gathered_count_max_((options.prefetch - options.slot_count * options.batch_size) / 2) {}

void ack_queue::settle(delivery_number delivery, bool requeues,
                       std::optional<awaited_ack> awaited) {
    const bool is_return = awaited && std::holds_alternative<return_ack>(*awaited);
    settlements_.push_back(
        {.delivery = delivery,
         .requeues = requeues,
         .reports_sent = awaited && !is_return,
         .reports_received = awaited && !std::holds_alternative<finished_ack>(*awaited)});
    return_count_ += is_return ? 1 : 0;
    if (awaited)
        awaited_.emplace(delivery, *std::move(awaited));
}

bool ack_queue::is_gathering(time_point now) {
    if (settlements_.empty() || settlements_.size() >= gathered_count_max_)
        return false;
    if (settlements_.back().reports_received) // the scheduler is waiting for this receipt
        return false;
    due_at_ = std::min(due_at_, now + gathering_time_max);
    return !actions_.is_due(due_at_, now);
}

void ack_queue::flush() {
    due_at_ = never;
    for (const action::settle& each : settlements_)
        actions_.push(each);
    for (const action::forget& each : forgotten_)
        actions_.push(each);
    settlements_.clear();
    forgotten_.clear();
}

bool ack_queue::request_receipts() {
    for (action::settle& each : settlements_)
        if (!std::exchange(each.reports_received, true))
            receipts_.insert(each.delivery);
    return receipts_.empty();
}

std::optional<awaited_ack> ack_queue::on_sent(delivery_number delivery) {
    const auto found = awaited_.find(delivery);
    if (found == awaited_.end())
        return std::nullopt;
    if (std::holds_alternative<lease_ack>(found->second)) // keep the entry for on_received()
        return found->second;
    return std::move(awaited_.extract(found).mapped());
}

std::optional<awaited_ack> ack_queue::on_received(delivery_number delivery) {
    if (receipts_.erase(delivery) > 0)
        return std::nullopt;
    awaited_ack result = std::move(awaited_.extract(delivery).mapped());
    return_count_ -= std::holds_alternative<return_ack>(result) ? 1 : 0;
    return result;
}

} // namespace taskwire::tools::scheduling

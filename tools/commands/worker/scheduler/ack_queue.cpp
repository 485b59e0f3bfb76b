#include <commands/worker/scheduler/ack_queue.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

ack_queue::ack_queue(const scheduler_options& options, action_queue& actions)
    : actions_(actions), gathering_(options, actions) {}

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
    const bool awaits_receipt = !settlements_.empty() && settlements_.back().reports_received;
    return !awaits_receipt && gathering_.should_wait(settlements_.size(), now);
}

void ack_queue::flush() {
    gathering_.on_sent();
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

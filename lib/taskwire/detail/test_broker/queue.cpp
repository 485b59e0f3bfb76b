#include <taskwire/detail/test_broker/queue.hpp>

#include <algorithm>

namespace taskwire::detail::test_broker {
namespace {

// The values of RabbitMQ 4.3.
constexpr std::uint8_t quorum_priority_default = 4;
constexpr std::uint8_t quorum_priority_max = 31;
constexpr std::int64_t delivery_limit_default = 20;

int effective_priority(const queue_settings& settings, std::optional<std::uint8_t> priority) {
    if (settings.is_quorum())
        return std::min(priority.value_or(quorum_priority_default), quorum_priority_max);
    return std::min(priority.value_or(0), settings.max_priority.value_or(0));
}

} // namespace

message_properties queue::delivered_properties(const queue_entry& entry) const {
    auto properties = entry.item.properties;
    if (!settings.is_quorum() || !entry.is_redelivered)
        return properties;
    const auto failures = entry.item.failure_count;
    set_header(properties, "x-acquired-count",
               entry.return_count != 0 ? entry.return_count : failures);
    if (failures != 0)
        set_header(properties, "x-delivery-count", failures);
    return properties;
}

bool queue::push(const message& item, broker_time now) {
    if (settings.rejects_publishes() &&
        exceeds_limits(ready_.size() + 1, ready_bytes_ + size_of(item)))
        return false;
    queue_entry entry{item, effective_priority(settings, item.properties.priority),
                      ++last_sequence_};
    entry.is_redelivered = item.failure_count != 0;
    for (const auto& time : {settings.message_ttl, item.time_to_live()})
        if (time)
            entry.expires_at = std::min(entry.expires_at, now + *time);
    insert(std::move(entry));
    return true;
}

queue_entry queue::pop() {
    ready_bytes_ -= size_of(ready_.begin()->item);
    return std::move(ready_.extract(ready_.begin()).value());
}

std::size_t queue::purge() {
    ready_bytes_ = 0;
    return std::exchange(ready_, {}).size();
}

void queue::requeue(queue_entry entry) {
    has_requeued_ = true;
    entry.is_redelivered = true;
    if (settings.is_quorum()) {
        ++entry.return_count;
        // Returned messages come before all others, in the order of their return.
        entry.priority = quorum_priority_max + 1;
        entry.sequence = ++last_sequence_;
    }
    const auto limit = settings.delivery_limit.value_or(delivery_limit_default);
    if (settings.is_quorum() && limit >= 0 && entry.item.failure_count > limit)
        dead_letters.push_back({std::move(entry.item), "delivery_limit"});
    else
        insert(std::move(entry));
}

void queue::remove_transient_messages() {
    if (settings.is_quorum()) // it stores every message
        return;
    ready_bytes_ = 0;
    for (const auto& entry : std::exchange(ready_, {}))
        if (entry.item.properties.delivery_mode == delivery_mode::persistent)
            insert(entry);
}

void queue::subscribe(std::shared_ptr<subscriber> consumer) {
    had_consumer_ = true;
    consumers.add(std::move(consumer));
}

void queue::dispatch(broker_time now) {
    if (!consumers.empty())
        last_used = now;
    consumers.update();
    // A classic queue applies its limits to requeued messages before it delivers them again.
    if (std::exchange(has_requeued_, false) && !settings.is_quorum())
        while (drop_head()) {
        }
    while (!ready_.empty()) {
        const auto deadline = ready_.begin()->expires_at;
        // A consumer that has room also gets a message with a time to live of zero.
        if (const auto* next = deadline >= now ? consumers.take_turn() : nullptr)
            next->deliver(pop_for_consumer());
        else if (deadline <= now)
            dead_letters.push_back({pop().item, "expired"});
        else if (!drop_head())
            break;
    }
    last_waiting_sequence_ = last_sequence_;
}

void queue::insert(queue_entry entry) {
    ready_bytes_ += size_of(entry.item);
    ready_.insert(std::move(entry));
}

std::size_t queue::size_of(const message& item) const {
    return item.body.size() + (settings.is_quorum() ? item.properties_size : 0);
}

bool queue::exceeds_limits(std::size_t count, std::uint64_t bytes) const {
    return count > settings.max_length.value_or(SIZE_MAX) ||
           bytes > settings.max_length_bytes.value_or(UINT64_MAX);
}

bool queue::drop_head() {
    if (settings.rejects_publishes() || !exceeds_limits(ready_.size(), ready_bytes_))
        return false;
    dead_letters.push_back({pop().item, "maxlen"});
    return true;
}

queue_entry queue::pop_for_consumer() {
    auto entry = pop();
    // A classic queue marks a dead letter as redelivered only if it had to wait.
    if (!settings.is_quorum() && entry.sequence > last_waiting_sequence_)
        entry.is_redelivered = false;
    return entry;
}

broker_time queue::next_deadline() const {
    return ready_.empty() ? expires_at() : std::min(expires_at(), ready_.begin()->expires_at);
}

bool queue::is_abandoned(broker_time now) const {
    return (settings.is_auto_delete && had_consumer_ && consumers.empty()) || expires_at() <= now;
}

broker_time queue::expires_at() const {
    return settings.expires && consumers.empty() ? last_used + *settings.expires
                                                 : broker_time::max();
}

} // namespace taskwire::detail::test_broker

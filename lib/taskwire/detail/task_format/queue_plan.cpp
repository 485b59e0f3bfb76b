#include <taskwire/detail/task_format/queue_plan.hpp>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace taskwire::detail::task_format {

namespace {

constexpr std::size_t name_size_max = 255; // a short string of AMQP
constexpr std::size_t uuid_size = 36;
constexpr std::string_view lease_infix = ".lease.";

/// Routes dead letters to `queue` through the default exchange.
void append_target(table& to, const std::string& queue) {
    to.append("x-dead-letter-exchange", "");
    to.append("x-dead-letter-routing-key", queue);
}

/// Makes a quorum queue hold dead letters until their target has confirmed them.
void append_at_least_once(table& to) {
    to.append("x-dead-letter-strategy", "at-least-once");
}

/// Makes a full queue reject new messages instead of dropping old ones.
void append_refusal(table& to) {
    to.append("x-overflow", "reject-publish");
}

/// The arguments of a quorum queue that moves each message to `queue` after `time`.
table arguments_for_waiting(const std::string& queue, std::chrono::milliseconds time) {
    table arguments;
    arguments.append("x-queue-type", "quorum");
    arguments.append("x-message-ttl", std::int64_t{time.count()});
    append_target(arguments, queue);
    append_at_least_once(arguments);
    append_refusal(arguments);
    return arguments;
}

} // namespace

planned_queue::planned_queue(std::string name, table arguments, std::optional<table> former)
    : name_(std::move(name)), arguments_(std::move(arguments)), former_(std::move(former)) {
    if (name_.size() > name_size_max)
        throw queue_name_error("the name of queue '" + name_ + "' has " +
                               std::to_string(name_.size()) + " bytes; AMQP allows " +
                               std::to_string(name_size_max));
}

std::size_t work_queue_name_size_max() {
    return name_size_max - lease_infix.size() - uuid_size;
}

std::string failed_queue_of(const std::string& queue) {
    return queue + ".failed";
}

std::string retry_queue_name(const std::string& queue, std::chrono::milliseconds time,
                             retry_priority priority) {
    return queue + (priority == retry_priority::high ? ".retry.high." : ".retry.") +
           std::to_string(time.count());
}

planned_queue plan_work_queue(const std::string& queue, queue_type type,
                              const std::string& failed_queue) {
    table arguments;
    arguments.append("x-queue-type", type == queue_type::quorum ? "quorum" : "classic");
    append_target(arguments, failed_queue);
    if (type == queue_type::quorum) {
        append_at_least_once(arguments);
        append_refusal(arguments);
        return {queue, std::move(arguments)};
    }
    table former = arguments;
    append_refusal(arguments);
    return {queue, std::move(arguments), std::move(former)};
}

planned_queue plan_failed_queue(const std::string& failed_queue, const broker_facts& facts) {
    table arguments;
    arguments.append("x-queue-type", "quorum");
    if (facts.can_disable_delivery_limit)
        arguments.append("x-delivery-limit", -1);
    table former = arguments;
    append_target(arguments, failed_queue + ".dropped");
    append_at_least_once(arguments);
    append_refusal(arguments);
    return {failed_queue, std::move(arguments), std::move(former)};
}

planned_queue plan_retry_queue(const std::string& queue, std::chrono::milliseconds time,
                               retry_priority priority) {
    return {retry_queue_name(queue, time, priority), arguments_for_waiting(queue, time)};
}

planned_queue plan_lease(const std::string& queue, const std::string& id,
                         std::chrono::milliseconds time) {
    return {queue + std::string(lease_infix) + id, arguments_for_waiting(queue, time)};
}

bool is_lease_of(const std::string& queue, std::string_view name) {
    return name.starts_with(queue) && name.substr(queue.size()).starts_with(lease_infix);
}

std::vector<planned_queue> plan_retry_queues(const std::string& queue,
                                             std::vector<std::chrono::milliseconds> times,
                                             retry_priority priority) {
    std::sort(times.begin(), times.end());
    times.erase(std::unique(times.begin(), times.end()), times.end());
    std::vector<planned_queue> result;
    result.reserve(times.size());
    for (const std::chrono::milliseconds each : times)
        result.push_back(plan_retry_queue(queue, each, priority));
    return result;
}

std::string schedule_queue_of(const std::string& queue) {
    return queue + ".schedule";
}

planned_queue plan_schedule_queue(const std::string& queue, const broker_facts& facts) {
    table arguments;
    arguments.append("x-queue-type", "quorum");
    arguments.append("x-single-active-consumer", true);
    // The queue dead-letters to itself, so that a scheduler can read the broker's clock from the
    // x-death header of a message that it has rejected.
    append_target(arguments, schedule_queue_of(queue));
    table before_upgrade = arguments;
    if (facts.can_disable_delivery_limit)
        arguments.append("x-delivery-limit", -1);
    return {schedule_queue_of(queue), std::move(arguments), std::move(before_upgrade)};
}

planned_queue plan_reply_queue(const std::string& queue, const std::string& id, queue_type type) {
    constexpr std::chrono::milliseconds unused_time_max = std::chrono::hours{24};
    // RabbitMQ 4.3 otherwise keeps the replies that it has delivered to a lost node for a minute.
    constexpr std::chrono::milliseconds lost_consumer_time_max = std::chrono::seconds{1};
    const std::string suffix = ".reply." + id;
    const bool fits = !queue.empty() && queue.size() + suffix.size() <= name_size_max;
    table arguments;
    arguments.append("x-queue-type", type == queue_type::quorum ? "quorum" : "classic");
    arguments.append("x-expires", std::int64_t{unused_time_max.count()});
    append_refusal(arguments);
    if (type == queue_type::quorum)
        arguments.append("x-consumer-disconnected-timeout",
                         std::int64_t{lost_consumer_time_max.count()});
    return {(fits ? queue : "taskwire") + suffix, std::move(arguments)};
}

bool is_reply_queue(std::string_view name) {
    return name.size() > uuid_size && name.substr(0, name.size() - uuid_size).ends_with(".reply.");
}

} // namespace taskwire::detail::task_format

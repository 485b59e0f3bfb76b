#pragma once

#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/detail/task_format/queue_name_error.hpp>
#include <taskwire/queue_type.hpp>

#include <taskwire/table.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The names and arguments of the queues that belong to a work queue QUEUE: QUEUE itself,
/// `QUEUE.failed` for tasks that have failed for good, and the retry queues `QUEUE.retry.<ms>`, in
/// which tasks wait before they return to QUEUE. The arguments suit RabbitMQ 3.10 and later;
/// functions whose result depends on the broker take its facts as a parameter.
namespace taskwire::detail::task_format {

/// The declaration of a durable queue.
/// *Errors*: the constructor throws queue_name_error if the name is too long for AMQP.
class planned_queue {
  public:
    planned_queue(std::string name, table arguments, std::optional<table> former = {});

    const std::string& name() const { return name_; }
    const table& arguments() const { return arguments_; }
    /// Other arguments that a stored queue may have. Such a queue is used unchanged.
    std::optional<planned_queue> former() const {
        return former_ ? std::optional{planned_queue(name_, *former_)} : std::nullopt;
    }

  private:
    std::string name_;
    table arguments_;
    std::optional<table> former_;
};

/// The longest time of a retry queue. Every broker version accepts a TTL that fits into 32 bits.
inline constexpr std::chrono::milliseconds retry_delay_max{4'294'967'295};

/// With `broker_facts::priorities_delay_expiry`, high-priority tasks get separate retry queues.
enum class retry_priority { normal, high };

constexpr bool is_high_priority(std::optional<std::uint8_t> priority) {
    return priority > 4;
}

/// A longer name leaves no room for the names of the queues that belong to it.
std::size_t work_queue_name_size_max();

/// `mails` -> `mails.failed`
std::string failed_queue_of(const std::string& queue);
/// `mails`, 10 s -> `mails.retry.10000`, or `mails.retry.high.10000`. The time comes last, because
/// it is read back from the names of stored queues.
std::string retry_queue_name(const std::string& queue, std::chrono::milliseconds time,
                             retry_priority priority = retry_priority::normal);

/// A queue that dead-letters to `failed_queue` and rejects publishes when it is full. A quorum
/// queue loses no dead letter.
planned_queue plan_work_queue(const std::string& queue, queue_type type,
                              const std::string& failed_queue);

/// A quorum queue that drops nothing, even if a policy limits it. When full, it rejects publishes.
/// It holds any dead letters until a queue `<failed_queue>.dropped` exists.
planned_queue plan_failed_queue(const std::string& failed_queue, const broker_facts& facts);

/// A quorum queue that moves each task to the tail of `queue` after `time`. It keeps a task until
/// `queue` has confirmed it, and rejects publishes when it is full. The queue itself never expires,
/// because that would delete its tasks. *Units*: `time` is from 1 ms to retry_delay_max.
planned_queue plan_retry_queue(const std::string& queue, std::chrono::milliseconds time,
                               retry_priority priority = retry_priority::normal);

/// One retry queue for each distinct time, shortest first.
std::vector<planned_queue> plan_retry_queues(const std::string& queue,
                                             std::vector<std::chrono::milliseconds> times,
                                             retry_priority priority = retry_priority::normal);

/// `QUEUE.lease.<id>`: like a retry queue, but for the copy of one long-running task. The copy
/// returns to `queue` unless the task's worker renews it in time.
planned_queue plan_lease(const std::string& queue, const std::string& id,
                         std::chrono::milliseconds time);
/// True if `name` is the name of a lease queue of `queue`.
bool is_lease_of(const std::string& queue, std::string_view name);

/// `mails` -> `mails.schedule`
std::string schedule_queue_of(const std::string& queue);

/// The queue in which the schedulers of `queue` keep their state. It serves one consumer at a time.
planned_queue plan_schedule_queue(const std::string& queue, const broker_facts& facts);

/// `QUEUE.reply.<id>`, for one run of a producer; `queue` is "" if it publishes to an exchange. The
/// broker deletes it after a day without a consumer. It is classic by default, because each new
/// name of a quorum queue takes memory until the broker restarts. When full, it rejects replies.
planned_queue plan_reply_queue(const std::string& queue, const std::string& id,
                               queue_type type = queue_type::classic);
bool is_reply_queue(std::string_view name);

} // namespace taskwire::detail::task_format

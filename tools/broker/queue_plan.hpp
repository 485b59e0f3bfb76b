#pragma once

#include <broker/broker_version.hpp>
#include <cli/shared_options.hpp>

#include <taskwire/table.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The queues that belong to a work queue QUEUE, as data: QUEUE itself, `QUEUE.failed` for tasks
/// that fail, and the rungs `QUEUE.retry.<ms>`, in which tasks wait before they go back to QUEUE.
/// What RabbitMQ 3.10 takes is taken by all later versions; the exceptions ask for the version.
namespace taskwire::tools {

/// A queue as it is declared: always durable.
/// *Errors*: the constructor throws usage_error if the name is too long for AMQP.
class planned_queue {
  public:
    planned_queue(std::string name, table arguments, std::optional<table> former = {});

    const std::string& name() const { return name_; }
    const table& arguments() const { return arguments_; }
    /// With the arguments of earlier releases, if those were others. Such a queue is used as it is.
    std::optional<planned_queue> former() const {
        return former_ ? std::optional{planned_queue(name_, *former_)} : std::nullopt;
    }

  private:
    std::string name_;
    table arguments_;
    std::optional<table> former_;
};

/// The longest time of a rung: what fits into 32 bits is safe with every version.
inline constexpr std::chrono::milliseconds rung_time_max{4'294'967'295};

/// On RabbitMQ 4.0 to 4.2 a quorum queue expires only the message that it would deliver next, and
/// prefers those with a priority above 4. In one rung, tasks of the two kinds would hold each other
/// up, so there those with a high priority wait in rungs of their own.
/// Source: rabbit_fifo.erl, expire_msgs/4; rabbit_fifo_q.erl, next/1.
enum class rung_priority { normal, high };

bool needs_high_priority_rungs(const broker_version& on);
constexpr bool is_high_priority(std::optional<std::uint8_t> priority) {
    return priority > 4;
}

/// `mails` -> `mails.failed`
std::string failed_queue_of(const std::string& queue);
/// `mails`, 10 s -> `mails.retry.10000`, or `mails.retry.high.10000`. The time comes last, because
/// workers of every release read it from there.
std::string rung_of(const std::string& queue, std::chrono::milliseconds time,
                    rung_priority priority = rung_priority::normal);

/// Dead letters go to `failed_queue`; a quorum queue loses none of them. It refuses what it cannot
/// hold.
planned_queue plan_work_queue(const std::string& queue, queue_type type,
                              const std::string& failed_queue);

/// A quorum queue that drops nothing. Policies may limit it all the same: when it is full, it
/// refuses tasks, and what it must drop it holds until there is a queue `<failed_queue>.dropped`.
planned_queue plan_failed_queue(const std::string& failed_queue, const broker_version& on);

/// A quorum queue whose tasks go to the end of `queue` when they have waited for `time`. It keeps
/// them until `queue` has them, and refuses what it cannot hold. It never expires: a queue that
/// does takes its tasks along. *Units*: `time` is from 1 ms to rung_time_max.
planned_queue plan_rung(const std::string& queue, std::chrono::milliseconds time,
                        rung_priority priority = rung_priority::normal);

/// One rung for each different time, the shortest first.
std::vector<planned_queue> plan_rungs(const std::string& queue,
                                      std::vector<std::chrono::milliseconds> times,
                                      rung_priority priority = rung_priority::normal);

/// `QUEUE.lease.<id>`: like a rung, but for the copy of one task that runs for long. It goes back
/// to `queue` if the task's worker does not renew it in time.
planned_queue plan_lease(const std::string& queue, const std::string& id,
                         std::chrono::milliseconds time);
/// True if `name` is one that plan_lease() gives for `queue`.
bool is_lease_of(const std::string& queue, std::string_view name);

/// `text` as a pattern that fits only itself.
std::string quoted_for_pattern(std::string_view text);

/// The command for a policy over `queue` and all that belongs to it, under which no task is lost.
/// It takes the place of another one: RabbitMQ applies only the policy of the highest priority.
std::string safe_policy(const std::string& queue, const std::string& vhost);

} // namespace taskwire::tools

#include <commands/topology/policy_rules.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::tools::topology {

namespace {

bool always(const rule_input& /*queue*/) {
    return true;
}

bool is_zero(const rule_input& queue) {
    return queue.value == 0;
}

/// The slowest shared rate is one start per day, so a longer TTL or expiry loses no record in use.
bool is_under_a_day(const rule_input& queue) {
    return queue.value < std::chrono::milliseconds{std::chrono::days{1}}.count();
}

bool drops_head(const rule_input& queue) {
    return !queue.settings.rejects_when_full();
}

bool bypasses_failed(const rule_input& queue) {
    return !queue.settings.has("dead-letter-exchange", "") ||
           !queue.settings.has("dead-letter-routing-key", queue.failed_queue);
}

bool discards_head(const rule_input& queue) {
    return drops_head(queue) && bypasses_failed(queue);
}

bool keeps_dead_letters(const rule_input& queue) {
    return queue.settings.has("dead-letter-strategy", "at-least-once") && !drops_head(queue) &&
           queue.settings.has("dead-letter-routing-key", queue.failed_queue + ".dropped");
}

bool delays_requeues(const rule_input& queue) {
    return queue.settings.is_quorum && queue.value != "disabled";
}

/// True if dead letters would pile up in a schedule's queue, which dead-letters to itself.
bool leaks_dead_letters(const rule_input& queue) {
    return queue.value == "at-least-once" && !drops_head(queue) &&
           queue.facts.leaks_own_dead_letters;
}

} // namespace

std::span<const policy_rule> policy_rules() {
    using enum queue_role;
    using enum rule_level;
    // clang-format off
    static const std::vector<policy_rule> rules{
        {"expires", {work}, always, finding,
         "deleted with its tasks if no worker reads it for {}, as in a pause"},
        {"expires", {failed}, always, finding,
         "deleted with its tasks if nobody lists them for {}, even while workers run"},
        {"expires", {retry, lease}, always, finding,
         "deleted with its tasks if nobody reads it for {}; new tasks do not reset that time"},
        {"expires", {reply}, always, finding,
         "deleted with its results if the producer is disconnected for {}"},
        {"expires", {schedule}, always, finding,
         "deleted if no scheduler reads it for {}; missed runs are then skipped"},
        {"expires", {starts}, is_under_a_day, finding,
         "a slow shared rate forgets its starts after {} without a worker"},
        {"message-ttl", {work}, bypasses_failed, finding,
         "tasks expire after {}, and do not go to the failed queue"},
        {"message-ttl", {work}, always, note,
         "tasks that have waited for {} go to the failed queue"},
        {"message-ttl", {retry, lease}, always, note,
         "tasks return to the work queue early, after {}"},
        {"message-ttl", {failed}, keeps_dead_letters, finding,
         "failed tasks are hidden after {}, but can be recovered"},
        {"message-ttl", {failed, reply}, always, finding,
         "messages are dropped after {}"},
        {"message-ttl", {schedule}, always, finding,
         "the state is dropped after {} without a run; missed runs are then skipped"},
        {"message-ttl", {starts}, is_under_a_day, finding,
         "a slow shared rate forgets its starts after {}"},
        {"max-length", {work}, discards_head, finding,
         "beyond {}, the oldest tasks are dropped, and do not go to the failed queue"},
        {"max-length", {work}, drops_head, note,
         "beyond {}, the oldest tasks go to the failed queue"},
        {"max-length", {retry}, drops_head, note,
         "beyond {}, the oldest tasks return to the work queue early"},
        {"max-length", {failed}, drops_head, finding,
         "beyond {}, the oldest failed tasks are dropped"},
        {"max-length", {work, retry, failed, reply}, always, note,
         "beyond {}, new messages are rejected, and their sender reports it"},
        {"max-length", {starts}, always, note,
         "a --shared-burst above {} is not enforced"},
        {"overflow", {retry, lease}, drops_head, finding,
         "a task is lost if the work queue is missing or rejects it when it is due"},
        {"delivery-limit", {work}, bypasses_failed, finding,
         "a task is dropped after more than {} crashes, and does not go to the failed queue"},
        {"delivery-limit", {work}, always, note,
         "a task goes to the failed queue after more than {} crashes"},
        {"delivery-limit", {failed, schedule}, is_zero, finding,
         "at a limit of 0, messages are dropped if their reader is killed"},
        {"delivery-limit", {failed, schedule}, always, note,
         "messages are dropped only if their reader is killed more than {} times in a row"},
        {"acquired-limit", {work}, bypasses_failed, finding,
         "a task is dropped after more than {} requeues, and does not go to the failed queue"},
        {"acquired-limit", {work}, always, note,
         "a task goes to the failed queue after more than {} requeues or crashes"},
        {"acquired-limit", {failed, schedule}, is_zero, finding,
         "at a limit of 0, messages are dropped if their reader requeues them or is killed"},
        {"acquired-limit", {failed, schedule}, always, note,
         "messages are dropped only if they are requeued more than {} times in a row"},
        {"delayed-retry-type", {work, failed, schedule}, delays_requeues, finding,
         "requeued messages are hidden for a while, so the queue can seem empty"},
        {"dead-letter-exchange", {starts}, always, finding,
         "a slow shared rate sends an empty message to exchange {} for each start"},
        {"dead-letter-strategy", {schedule}, leaks_dead_letters, finding,
         "on old brokers, dead letters pile up, and schedulers cannot read the broker's clock"},
    };
    // clang-format on
    return rules;
}

const policy_rule* find_rule(std::string_view key, queue_role role, const rule_input& input) {
    // A limit in bytes acts like max-length, except on a shared rate's records, which have no body.
    if (key == "max-length-bytes" && role != queue_role::starts)
        key = "max-length";
    for (const policy_rule& rule : policy_rules())
        if (rule.key == key && std::ranges::count(rule.roles, role) > 0 && rule.applies(input))
            return &rule;
    return nullptr;
}

} // namespace taskwire::tools::topology

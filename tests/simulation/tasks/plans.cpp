#include <simulation/tasks/plans.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

std::vector<task_plan> draw_plans(dice& roll, time_point begin, duration ack_deadline,
                                  bool has_no_faults, bool workers_must_survive, bool may_end,
                                  std::size_t queue_count) {
    const bool has_backlog = roll.chance(5); // enough for a bulk fetch
    std::vector<task_plan> plans(has_backlog ? roll.between(20, 60) : roll.between(1, 8));
    const bool has_long = roll.chance(50) && ack_deadline < 30min && !has_backlog;
    const bool has_delayed = roll.chance(40);
    // Some seeds have no task that kills its worker, because the judge could not be exact. A worker
    // that dies before it has removed a lease duplicates the task, and one that dies before it has
    // replaced a deleted lease loses the task. A worker whose wrong clock postpones a task forgets
    // that task's crashes.
    const bool has_deadly =
        roll.chance(20) && !(has_no_faults && has_long) && !workers_must_survive;
    for (auto& each : plans) {
        each.is_deadly = has_deadly && roll.chance(20);
        const bool is_long = has_long && roll.chance(40);
        each.work = roll.between(duration{1ms}, is_long ? 5 * ack_deadline : duration{2s});
        each.failure_count = roll.chance(has_backlog ? 95 : 50) ? 0 : roll.between(1, 5);
        each.exit_status = roll.chance(80) ? 1 : roll.chance(50) ? 65 : 75;
        each.asks_for_end = may_end && roll.chance(3);
        each.has_id = workers_must_survive || roll.chance(85);
        each.queue = roll.below(queue_count);
        each.fits_batch = roll.chance(90);
        each.published_at =
            begin +
            (roll.chance(has_backlog ? 90 : 30) ? 0s : roll.between(duration{0}, duration{5s}));
        each.delay = milliseconds{has_delayed && roll.chance(50) ? roll.between(1, 90'000) : 0};
    }
    return plans;
}

bool are_short(const std::vector<task_plan>& plans, const tools::retry_delays& retries) {
    return std::ranges::all_of(plans, [&retries](const task_plan& each) {
        duration time = each.delay + each.work;
        for (std::size_t retry = 0; retry < std::min(each.failure_count, retries.times.size());
             ++retry)
            time += retries.times[retry] + each.work;
        return time < 30s;
    });
}

void add_short_backlog(std::vector<task_plan>& plans, dice& roll, time_point begin,
                       std::size_t count) {
    for (; count > 0; --count)
        plans.push_back(
            {.work = roll.between(duration{1ms}, duration{80ms}), .published_at = begin});
}

void add_results(std::vector<task_plan>& plans, dice& roll, bool has_no_faults) {
    for (auto& each : plans) {
        each.chained_count =
            roll.chance(1) ? 300 : roll.below(4); // 300 exceeds the outbox's window
        each.wants_reply = roll.chance(70);
        each.is_reply_refused = !has_no_faults && each.wants_reply && roll.chance(10);
    }
}

std::vector<task_plan> as_bodies(std::vector<task_plan> plans) {
    for (auto& each : plans)
        each = {.has_id = false,
                .queue = each.queue,
                .published_at = each.published_at,
                .delay = each.delay};
    return plans;
}

} // namespace taskwire::simulation::tasks

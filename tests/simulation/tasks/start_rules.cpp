// The rules on which task gets a slot, and when it starts.
#include <simulation/tasks/scheduling_rules.hpp>

#include <algorithm>
#include <numeric>
#include <ranges>
#include <utility>
#include <variant>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
namespace action = tools::scheduling::action;

/// A slot goes to `queue` now.
void scheduling_rules::check_strict_order(std::size_t queue) const {
    if (!options_.is_strict)
        return;
    const time_point known_until = time_.now() - lead_max - network_time_;
    for (std::size_t higher = 0; higher < queue; ++higher) {
        const bool is_passed_over = queues_[higher].is_slow && queues_[higher].polled_at != never;
        if (!is_passed_over && !is_pinned(higher) && served_since(higher) <= known_until)
            coverage_.check(rule::strict_order,
                            host_.ready_since(higher, options_.batch_size) > known_until);
    }
}

/// A further task starts now. A worker that was suspended has not seen the time pass.
void scheduling_rules::check_held_up_results() const {
    const auto tasks = hand_ | std::views::values;
    const auto held_up = std::ranges::count_if(tasks, [this](const held_task& each) {
        return !each.is_over && each.held_up_at < time_.now();
    });
    if (options_.prefetches() && input_.awake_since() < time_.now())
        check(std::cmp_less(held_up + std::ranges::count(tasks, true, &held_task::is_running),
                            options_.slot_count),
              "a task whose result is refused or held up occupies a slot");
}

/// A task that was taken for a slot starts at once, unless it has to fill a batch or to give way.
void scheduling_rules::check_start(const held_task& task) const {
    if (options_.prefetches() || options_.batch_size > 1 || task.is_delayed ||
        task.started_at != never)
        return;
    if (came_unasked(task)) {
        if (!task.is_suspect && !is_draining_ && input_.usable_since() <= time_.now())
            check_strict_order(task.from.queue);
        return;
    }
    if (task.is_unplanned || unplanned_start_at_ >= task.asked_at ||
        input_.awake_since() >= task.came_at)
        return;
    check(time_.now() <= task.came_at + lead_max, "a task that is taken for a slot starts at once");
    if (options_.rate.interval.count() > 0)
        coverage_.count(rule::rate_lead);
    if (!task.is_probed && input_.usable_since() <= task.asked_at)
        check_strict_order(task.from.queue);
}

void check_first_turns(tools::scheduling::scheduler_options options, rule_coverage& coverage) {
    const time_point now{1h};
    options.shared_limits.clear();
    options.task_count_max = 1;
    options.prefetch = options.batch_size; // as --max-tasks limits it
    std::vector<std::uint32_t> turns(options.queue_count());
    for (auto left = std::accumulate(options.weights.begin(), options.weights.end(), 0U); left > 0;
         --left, ++options.seed) {
        tools::scheduling::scheduler worker(options);
        for (std::size_t queue = 0; queue < turns.size(); ++queue)
            worker.open_queue(queue, {}, now);
        worker.on_connected(false, now);
        while (const auto next = worker.next_action()) {
            if (const auto* poll = std::get_if<action::poll>(&*next))
                worker.on_polled(poll->queue, tools::queue_counts{.ready = 100}, now);
            if (const auto* fetch = std::get_if<action::fetch>(&*next))
                ++turns[fetch->queue];
        }
    }
    coverage.check(rule::weights, turns == options.weights);
}

} // namespace taskwire::simulation::tasks

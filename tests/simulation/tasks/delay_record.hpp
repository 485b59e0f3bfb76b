#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include <simulation/tasks/book.hpp>

namespace taskwire::simulation::tasks {

/// The judge of one task's way through the rungs of its delay. It travels with the message.
/// *Source*: tools/docs/task-life.md.
class delay_record {
  public:
    using milliseconds = std::chrono::milliseconds;

    /// A producer or worker sends the task to a rung.
    void on_rung(const task_plan& plan, milliseconds rung, time_point now) {
        using namespace std::chrono_literals;
        waited_ += rung;
        check(waited_ <= plan.delay + 1s, "no task waits in rungs for longer than its delay");
        if (now > plan.published_at + plan.delay + 2s && !was_misleading_)
            check(!std::exchange(has_asked_, true), "an overdue task takes one rung at most");
    }

    /// It comes from `rung` to a worker whose clock says that `by_clock` is left.
    ///
    /// A clock that is a little behind and a rung that a policy has shortened give the same
    /// delivery. No task may begin early, so the worker may believe its clock in both cases.
    void on_delivery(const task_plan& plan, milliseconds rung, milliseconds by_clock,
                     time_point now) {
        using namespace std::chrono_literals;
        const auto by_rungs = std::max(plan.delay - waited_, 0ms);
        if (by_clock <= 0ms || by_clock > by_rungs + rung + 5min)
            return;
        was_misleading_ |=
            by_clock > by_rungs || now + by_clock > plan.published_at + plan.delay + 1ms;
        waited_ = std::min(waited_, plan.delay - by_clock);
    }

  private:
    milliseconds waited_{0};      ///< as far as workers can know
    bool was_misleading_ = false; ///< a delivery was of one of those cases
    bool has_asked_ = false;      ///< a rung has told the broker's time since the task is overdue
};

} // namespace taskwire::simulation::tasks

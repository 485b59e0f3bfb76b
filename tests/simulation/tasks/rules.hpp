#pragma once

#include <simulation/world.hpp>

namespace taskwire::simulation::tasks {

/// The rules whose coverage is counted: all scheduling rules, and the others that a fault can
/// suspend. rules.cpp has their texts, in this order.
enum class rule {
    // scheduling_rules
    no_starvation,
    no_starvation_real_polling,
    no_starvation_shared_limit,
    no_copy_back,
    safe_cancel,
    queue_stays,
    single_active_consumer,
    drain,
    pause,
    weights,
    leaderless_queue,
    // shared_limits
    shared_jobs,
    shared_rate,
    // conduct
    knows_done_task,
    knows_running_task,
    runs_on,
    cancel_terminates,
    cancel_prevents_start,
    // task_book
    task_is_kept,
    kept_without_slot,
    runs_once,
    cancelled_task_is_kept,
    lease_is_deleted,
};

/// Records which rules one seed has judged. A rule is judged when its precondition is met and no
/// exemption applies, so that a violation would be reported.
class rule_coverage {
  public:
    /// Judges the rule. *Errors*: throws `failure` unless `is_kept`.
    void check(rule judged_rule, bool is_kept);
    /// Counts a rule that forbids an action as judged, because that action would be reported now.
    void count(rule judged_rule);

    coverage result() const;

  private:
    rule_set judged_;
};

} // namespace taskwire::simulation::tasks

#include <simulation/tasks/book.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation::tasks {

task_book::task_book(surroundings& all, const std::vector<task_plan>& plans) : all_(all) {
    for (const auto& each : plans)
        entries_.push_back({.plan = each, .next_from = {}});
}

void task_book::tell(std::uint32_t task, const std::string& what) const {
    if (all_.log.printing())
        all_.tell("task " + std::to_string(task), what);
}

void task_book::on_copied(std::uint32_t task, std::string_view queue) {
    ++of(task).copies;
    of(task).is_robbed = false;
    tell(task, std::string{"is in "}.append(queue));
}

void task_book::on_removed(std::uint32_t task) {
    auto& known = of(task);
    tell(task, "loses one of " + std::to_string(known.copies) + " copies");
    if (--known.copies > 0 || known.is_robbed)
        return;
    all_.coverage.check(rule::task_is_kept, known.is_over);
    judge_results(known);
}

void task_book::judge_results(const entry& known) const {
    if (known.is_deleted)
        return;
    check(known.has_failed || known.chained.size() == known.plan.chained_count,
          "the broker keeps a task until it has all of its chained tasks");
    check(!known.plan.wants_reply || known.plan.is_reply_refused || known.reply_count > 0,
          "the broker keeps a task until it has its reply");
}

void task_book::on_replied(std::uint32_t task, bool has_succeeded) {
    tell(task, "replies");
    auto& known = of(task);
    ++known.reply_count;
    check(known.plan.wants_reply && known.is_over, "only a final outcome replies");
    check(has_succeeded ? known.chained.size() == known.plan.chained_count : known.has_failed,
          "a reply comes after the task's other messages");
}

void task_book::on_deleted(std::uint32_t task) {
    of(task).is_over = of(task).is_deleted = true;
    on_fault(task);
    on_removed(task);
}

void task_book::on_theft(std::uint32_t task) {
    of(task).is_robbed = true;
    on_fault(task);
}

void task_book::on_fault(std::uint32_t task) {
    if (!std::exchange(of(task).has_met_fault, true))
        tell(task, "is hit by a fault");
}

void task_book::on_run_lost(std::uint32_t task) {
    ++of(task).lost_runs;
    tell(task, "is given back by the broker");
}

void task_book::on_begun(std::uint32_t task, std::uint64_t attempt, std::uint64_t lost_runs) {
    tell(task, "begins attempt " + std::to_string(attempt) + " after " + std::to_string(lost_runs) +
                   " lost runs");
    const auto now = all_.time.now();
    auto& known = of(task);
    ++known.begun;
    check(now >= known.plan.published_at + known.plan.delay, "no task begins early");
    check(attempt <= known.next_from.size() + 1, "an attempt follows the one before it");
    check(attempt == 1 || now >= known.next_from[attempt - 2], "an attempt waits for its time");
}

void task_book::on_failed(std::uint32_t task, std::uint64_t attempt, duration pause_min) {
    tell(task, "fails");
    const auto next_from = all_.time.now() + pause_min;
    auto& failed = of(task).next_from;
    if (failed.size() < attempt)
        failed.push_back(next_from);
    // The same attempt may fail twice, and each has its copy.
    failed[attempt - 1] = std::min(failed[attempt - 1], next_from);
}

void task_book::on_done(std::uint32_t task) {
    tell(task, "is done");
    of(task).is_over = true;
}

void task_book::on_dropped(std::uint32_t task) {
    tell(task, "is dropped");
    auto& known = of(task);
    known.is_over = known.has_failed = true;
    known.next_from.push_back(all_.time.now());
}

void task_book::on_kept(std::uint32_t task, std::uint64_t attempt, std::uint64_t lost_runs) {
    tell(task, "is kept after " + std::to_string(lost_runs) + " lost runs");
    auto& known = of(task);
    known.is_over = known.has_failed = true;
    check(lost_runs <= known.lost_runs, "only runs that were lost count as lost");
    check(attempt <= known.next_from.size() + 1, "no attempt is left out");
}

void task_book::on_cancel_accepted(std::uint32_t task) {
    tell(task, "is cancelled");
    of(task).is_cancelled = true;
}

void task_book::judge(bool are_crashes_exact, const tools::scheduling::retry_policy& rules) const {
    for (const auto& each : entries_) {
        check(each.is_over, "no task is lost");
        judge_results(each);
        // A crash between the copy of a lease and the original's acknowledgement doubles the task.
        const auto is_own = [&](const auto& lease) { return &entries_.at(lease.second) == &each; };
        const bool may_be_doubled = each.plan.is_deadly && std::ranges::any_of(leases_, is_own);
        const bool may_miss_run = each.plan.is_deadly && each.has_foreign_crash;
        if (each.has_met_fault && (!are_crashes_exact || may_be_doubled || may_miss_run))
            continue;
        check(each.has_met_fault || each.lost_runs == 0, "no run is lost without a fault");
        check(each.reply_count <= 1, "a task replies once");
        if (each.is_cancelled) { // also with --failed-queue drop or stop
            all_.coverage.check(rule::cancelled_task_is_kept, each.has_failed && each.copies == 1);
            check(each.plan.is_deadly || each.begun == each.next_from.size(),
                  "a cancelled task has run only for the attempts that failed before");
            continue;
        }
        const bool fails =
            each.plan.is_deadly ||
            each.plan.failure_count >= (each.plan.exit_status == 65 ? 1 : *rules.attempt_limit());
        check(each.has_failed == fails, "only tasks that fail to the end are kept as failed");
        const auto attempts =
            each.plan.is_deadly ? rules.lost_run_count_max : each.next_from.size();
        all_.coverage.check(rule::runs_once, each.begun == attempts + (each.has_failed ? 0 : 1));
        const bool is_kept =
            each.has_failed && rules.at_end == tools::scheduling::failure_action::keep;
        check(each.copies == (is_kept ? 1U : 0U), "a task that is over leaves no copy behind");
    }
}

} // namespace taskwire::simulation::tasks

#include <simulation/tasks/rules.hpp>

#include <array>
#include <cstddef>

namespace taskwire::simulation {

namespace {

/// Each minimum is at least six standard deviations of 10,000 seeds below the usual share.
constexpr auto rule_table = std::to_array<counted_rule>({
    {"a worker without tasks starves no healthy queue", 80},
    {"no queue starves while it is polled at the real intervals", 8},
    {"no queue starves while a shared limit has a free permit", 3},
    {"without a crash, a stop or a lost connection no task is copied back", 80},
    {"no delivery can cross a cancel, which would count as a lost run", 14},
    {"the worker never causes a queue to be deleted", 8},
    {"a single active consumer is not bypassed, and stays until its task has ended", 7},
    {"a worker that drains neither subscribes nor fetches", 35},
    {"nothing is fetched from a paused queue", 4},
    {"weights hold across short-lived workers", 6},
    {"a queue that has no leader does not cost the other queues their connection", 2},
    {"no more tasks run at once than --shared-jobs allows", 2},
    {"no more tasks start in a second than --shared-rate allows", 1},
    {"a worker knows a task that it has done lately", 0.7},
    {"a worker knows a task that it runs", 0.7},
    {"a command runs on while its task can be known again", 5},
    {"the command of a cancelled task is terminated at once", 3},
    {"a cancelled task does not start", 5},
    {"the broker keeps a task until it is over", 80},
    {"the broker keeps a task that has left its slot until it has its results", 0.15},
    {"each attempt begins once", 80},
    {"a cancelled task ends in the failed queue, once", 6},
    {"no lease leaves a queue behind", 10},
});
static_assert(rule_table.size() == static_cast<std::size_t>(tasks::rule::lease_is_deleted) + 1);
static_assert(rule_table.size() <= rule_set{}.size());

} // namespace

coverage tasks::rule_coverage::result() const {
    return {rule_table, judged_};
}

void tasks::rule_coverage::check(rule judged_rule, bool is_kept) {
    count(judged_rule);
    simulation::check(is_kept, rule_table[static_cast<std::size_t>(judged_rule)].text);
}

void tasks::rule_coverage::count(rule judged_rule) {
    judged_.set(static_cast<std::size_t>(judged_rule));
}

} // namespace taskwire::simulation

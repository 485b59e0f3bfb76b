#include <simulation/tasks/rules.hpp>

#include <array>
#include <cstddef>

namespace taskwire::simulation {

namespace {

constexpr auto rule_table = std::to_array<counted_rule>({
    {"a worker takes a task only when it has room for it"},
    {"no slot stays idle while a queue that it may serve has a task"},
    {"no slot stays idle while its queue is polled at the real intervals"},
    {"no task starts while one of a higher queue is ready"},
    {"a task is taken only when the rate lets it start"},
    {"without a crash, a stop or a lost connection no task is copied back"},
    {"no delivery can cross a cancel, which would count as a lost run"},
    {"the worker never causes a queue to be deleted"},
    {"a single active consumer is not bypassed, and stays until its task has ended"},
    {"a worker that drains neither subscribes nor fetches"},
    {"nothing is fetched from a paused queue"},
    {"weights hold across short-lived workers"},
    {"a queue that has no leader does not cost the other queues their connection"},
    {"a worker knows a task that it has done lately"},
    {"a worker knows a task that it runs"},
    {"a command runs on while its task can be known again"},
    {"the broker keeps a task until it is over"},
    {"each attempt begins once"},
    {"no lease leaves a queue behind"},
});
static_assert(rule_table.size() == static_cast<std::size_t>(tasks::rule::lease_is_deleted) + 1);
static_assert(rule_table.size() <= rule_set{}.size());

} // namespace

std::span<const counted_rule> counted_rules() {
    return rule_table;
}

void tasks::rule_coverage::check(rule which, bool is_kept) {
    count(which);
    simulation::check(is_kept, rule_table[static_cast<std::size_t>(which)].text);
}

void tasks::rule_coverage::count(rule which) {
    judged_.set(static_cast<std::size_t>(which));
}

} // namespace taskwire::simulation

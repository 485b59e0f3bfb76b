#include <commands/worker/scheduler/task.hpp>

#include <algorithm>

namespace taskwire::tools::scheduling {

namespace {

timer timer_of_state(const task_state& current) {
    if (const auto* delayed = std::get_if<state::delayed>(&current))
        return {timer_name::delay, std::min(delayed->due_at, delayed->postpone_at)};
    if (const auto* restarting = std::get_if<state::restarting>(&current))
        return {timer_name::restart, restarting->at};
    if (const auto* signalled = std::get_if<state::signalled>(&current))
        return {timer_name::signal_grace, signalled->at};
    if (const auto* completing = std::get_if<state::completing>(&current))
        return {timer_name::stall, completing->stalls_at};
    return {};
}

} // namespace

timer next_timer(const task& held_task) {
    const timer state_timer = timer_of_state(held_task.state);
    const bool is_leaving = held_task.is<state::postponing>() || held_task.is<state::returning>();
    const bool may_be_late =
        held_task.claim && !held_task.claim->is_overdue && held_task.lease == 0 && !is_leaving;
    if (may_be_late && held_task.claim->renew_at <= state_timer.at)
        return {timer_name::ack_deadline, held_task.claim->renew_at};
    return state_timer;
}

} // namespace taskwire::tools::scheduling

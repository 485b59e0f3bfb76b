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

timer next_timer(const task& of) {
    const timer own = timer_of_state(of.state);
    const bool is_leaving = of.is<state::postponing>() || of.is<state::returning>();
    const bool may_be_late = of.claim && !of.claim->is_overdue && of.lease == 0 && !is_leaving;
    if (may_be_late && of.claim->renew_at <= own.at)
        return {timer_name::ack_deadline, of.claim->renew_at};
    return own;
}

} // namespace taskwire::tools::scheduling

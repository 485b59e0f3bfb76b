#include <scheduler/end_status.hpp>

#include <scheduler/desk.hpp>

#include <cstdlib>
#include <utility>

namespace taskwire::tools::scheduling {

void end_status::on_event(const task_event& what, const desk& at) {
    if (what.what == task_event::kind::ack_lost)
        on_fault(status_try_later);
    if (what.what != task_event::kind::over)
        return;
    const task_fate fate = what.end.fate;
    if (has_goal_ && fate == task_fate::failed)
        has_failed_ = true;
    const bool is_left = fate == task_fate::redelivered || fate == task_fate::handed_back;
    if (is_left && at.drained() != drain_state::none) // this worker will not finish it
        on_fault(status_try_later);
}

bool end_status::on_fault(int status) {
    return !std::exchange(fault_, fault_.value_or(status));
}

void end_status::on_signal(int status, bool is_interrupt) {
    if (std::exchange(is_signalled_, true) || is_interrupt)
        by_signal_ = status;
}

int end_status::value(const desk& at) const {
    if (by_signal_)
        return *by_signal_;
    if (fault_)
        return *fault_;
    if (has_goal_ && is_signalled_ && !is_end_reached_ && !at.is_count_reached())
        return status_try_later;
    return has_failed_ || at.is_paused() ? EXIT_FAILURE : EXIT_SUCCESS;
}

} // namespace taskwire::tools::scheduling

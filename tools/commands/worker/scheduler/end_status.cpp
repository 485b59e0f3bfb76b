#include <commands/worker/scheduler/end_status.hpp>

#include <commands/worker/scheduler/scheduler.hpp>

#include <cstdlib>
#include <utility>

namespace taskwire::tools::scheduling {

void end_status::on_event(const task_event& event, const scheduler& tasks) {
    if (event.kind == event_kind::ack_lost)
        on_error(status_try_later);
    if (event.kind != event_kind::over)
        return;
    const task_outcome outcome = event.end.outcome;
    if (has_goal_ && outcome == task_outcome::failed)
        has_failed_ = true;
    if (outcome == task_outcome::retried)
        has_retried_ = true;
    const bool is_left =
        outcome == task_outcome::redelivered || outcome == task_outcome::handed_back;
    if (is_left && tasks.is_draining()) // this worker will not finish it
        on_error(status_try_later);
}

bool end_status::on_error(int status) {
    return !std::exchange(error_, error_.value_or(status));
}

void end_status::on_signal(int status, bool is_interrupt) {
    if (std::exchange(is_signalled_, true) || is_interrupt)
        by_signal_ = status;
}

int end_status::value(const scheduler& tasks) const {
    if (by_signal_)
        return *by_signal_;
    if (error_)
        return *error_;
    if (reports_retry_ && has_retried_)
        return status_try_later;
    if (has_goal_ && is_signalled_ && !is_end_reached_ && !tasks.is_count_reached())
        return status_try_later;
    return has_failed_ || tasks.is_any_breaker_open() ? EXIT_FAILURE : EXIT_SUCCESS;
}

} // namespace taskwire::tools::scheduling

#include <commands/worker/scheduler/child_supervisor.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// The bounds of the growing pause before each deadlock check. A check reads /proc, so short tasks
/// are never checked, and long tasks rarely.
constexpr std::chrono::milliseconds deadlock_pause_min{200};
constexpr std::chrono::seconds deadlock_pause_max{30};
/// The pause before a second check, which must confirm a suspected deadlock because the child's
/// answer may still be in the pipe.
constexpr std::chrono::milliseconds deadlock_recheck_pause{100};
/// A new child counts as healthy once it has lived twice as long as the failed child, plus this
/// margin.
constexpr std::chrono::seconds recovery_margin{2};

time_point limit_from(time_point now, std::chrono::milliseconds limit) {
    return limit.count() > 0 ? now + limit : never;
}

} // namespace

std::optional<any_child_action> child_supervisor::next_action() {
    if (actions_.empty())
        return std::nullopt;
    const any_child_action next = actions_.front();
    actions_.pop_front();
    return next;
}

time_point child_supervisor::deadline() const {
    if (!child_)
        return keeps_child_ ? restart_at_ : never;
    if (child_->is_terminated || child_->is_exiting)
        return never;
    return run_ ? std::min({child_->terminate_at, run_->timeout_at, run_->check_at})
                : child_->terminate_at;
}

bool child_supervisor::is_failing_to_start(time_point now) const {
    return failed_lifetime_ &&
           (!child_ || now - child_->started_at < 2 * *failed_lifetime_ + recovery_margin);
}

/// Starts a child, closes the stdin of a child that must exit, or sends the run's request, as the
/// state requires. A run does not wait for `restart_at_`, because the scheduler has its own backoff
/// before it starts a run again.
void child_supervisor::update(time_point now) {
    if (!child_ && (run_ || (keeps_child_ && now >= restart_at_))) {
        child_ = child_state{now};
        actions_.emplace_back(child_action::spawn{});
    }
    if (!child_ || child_->is_terminated || (run_ && run_->stage != run_stage::queued))
        return;
    if (child_->is_worn)
        return retire(*child_, now);
    if (run_) {
        run_->stage = run_stage::sent;
        run_->unread_at = now;
        run_->timeout_at = limit_from(now, limits_.start_timeout);
        run_->check_at = now + run_->check_pause.next();
        actions_.emplace_back(child_action::send_request{});
    }
}

// --- commands

void child_supervisor::open(time_point now) {
    keeps_child_ = !is_draining_;
    update(now);
}

void child_supervisor::drain(time_point now) {
    is_draining_ = true;
    keeps_child_ = false;
    update(now);
}

void child_supervisor::recycle(time_point now) {
    restart_at_ = now; // the updated command may start successfully
    if (child_)
        child_->is_worn = true;
    update(now);
}

void child_supervisor::close(bool is_hurried, time_point now) {
    if (child_) {
        child_->is_worn = true;
        if (is_hurried)
            terminate(*child_, child_fault::aborted);
    }
    drain(now);
}

void child_supervisor::start_run(time_point now) {
    run_ = run_state{};
    update(now);
}

void child_supervisor::abort_run(time_point now) {
    if (!run_)
        return;
    if (run_->stage == run_stage::queued || !child_)
        end_run(child_fault::aborted, now);
    else
        terminate(*child_, child_fault::aborted);
    update(now);
}

// --- inputs

/// The answer of a child that is being terminated is ignored, like the exit status of a terminated
/// command.
void child_supervisor::on_answer(bool is_well_formed, time_point now) {
    if (!child_ || !run_ || child_->is_terminated)
        return;
    on_started_well();
    run_->stage = run_stage::read;
    if (!is_well_formed)
        return terminate(*child_, child_fault::malformed_answer);
    if (++child_->answer_count == limits_.task_count_max)
        child_->is_worn = true;
    end_run(std::nullopt, now);
    update(now);
}

void child_supervisor::on_request_checked(request_state request, time_point now) {
    if (!child_ || !run_ || run_->stage != run_stage::sent || child_->is_terminated)
        return;
    if (request == request_state::read) {
        on_started_well();
        run_->stage = run_stage::read;
        const time_point started_by =
            has_answered() ? now : child_->started_at + limits_.start_allowance;
        run_->timeout_at = limit_from(std::max(now, started_by), limits_.timeout);
        run_->check_pause = {deadlock_pause_min, deadlock_pause_max};
    } else if (now >= run_->timeout_at) {
        return terminate(*child_, child_fault::start_timed_out);
    } else {
        run_->unread_at = now;
        if (request == request_state::refused)
            expect_exit(*child_, child_fault::closed_input, now);
    }
    run_->check_at = now + run_->check_pause.next();
}

/// Closing stdin breaks a deadlock: the child flushes its answer, or its inner command exits.
void child_supervisor::on_deadlock_checked(bool is_deadlocked, time_point now) {
    if (!child_ || !run_ || run_->stage != run_stage::read)
        return;
    if (std::exchange(run_->seems_deadlocked, is_deadlocked) && is_deadlocked) {
        child_->is_worn = child_->is_input_closed = true;
        actions_.emplace_back(child_action::close_input{.breaks_deadlock = true});
        return;
    }
    run_->check_at = now + (is_deadlocked ? deadlock_recheck_pause : run_->check_pause.next());
}

void child_supervisor::on_output_closed(time_point now) {
    if (child_ && !child_->is_terminated)
        expect_exit(*child_, child_fault::closed_output, now);
    update(now);
}

void child_supervisor::on_exiting(time_point /*now*/) {
    if (child_)
        child_->is_exiting = true;
}

void child_supervisor::on_exit(bool has_read_request, bool is_success, time_point now) {
    if (!child_)
        return;
    if (is_success || !is_failing_to_start(now))
        failed_lifetime_.reset();
    const child_state child = *child_;
    child_.reset();
    const child_fault fault = child.is_terminated ? child.fault : child_fault::exited;
    const run_stage stage = run_ ? run_->stage : run_stage::queued;
    const bool is_offered = stage != run_stage::queued;
    const bool is_read = stage == run_stage::read ||
                         (is_offered && has_read_request && fault != child_fault::start_timed_out);
    if (is_read || (!is_offered && now - child.started_at >= start_time_max))
        on_started_well();
    // A child may also exit by itself between two tasks, for example to free its memory.
    const bool has_left_in_order =
        child.answer_count > 0 || (child.is_input_closed && child.fault == child_fault::exited) ||
        (!is_offered && (is_draining_ || now - child.started_at >= start_time_max));
    if (is_read || (is_offered && fault == child_fault::aborted))
        end_run(fault, now);
    else if (!has_left_in_order && !is_offered && is_success && !child.is_terminated)
        restart_at_ = never; // the command exits when idle; restart it only for a run
    else if (!has_left_in_order || fault == child_fault::start_timed_out)
        fail_start(fault, child.started_at, now);
    else if (run_)
        run_ = run_state{};
    update(now);
}

void child_supervisor::on_deadline(time_point now) {
    if (!child_ || child_->is_terminated || child_->is_exiting)
        return update(now);
    if (now >= child_->terminate_at)
        return terminate(*child_, child_->fault);
    if (!run_ || now < std::min(run_->timeout_at, run_->check_at))
        return;
    run_->check_at = never;
    if (run_->stage == run_stage::sent)
        actions_.emplace_back(child_action::check_request{});
    else if (now >= run_->timeout_at)
        terminate(*child_, child_fault::timed_out);
    else
        actions_.emplace_back(child_action::check_deadlock{});
}

// --- endings

void child_supervisor::retire(child_state& child, time_point now) {
    if (!std::exchange(child.is_input_closed, true))
        actions_.emplace_back(child_action::close_input{});
    child.terminate_at = std::min(child.terminate_at, now + limits_.exit_timeout);
}

/// Gives a child that has closed its stdin or stdout some time to exit before it is terminated.
void child_supervisor::expect_exit(child_state& child, child_fault fault, time_point now) {
    const bool is_running = run_ && run_->stage == run_stage::read;
    if (child.terminate_at != never)
        return;
    child.is_worn = true;
    child.fault = fault;
    child.terminate_at =
        now + (is_running || child.answer_count == 0 ? exit_grace : limits_.exit_timeout);
}

void child_supervisor::terminate(child_state& child, child_fault fault) {
    if (std::exchange(child.is_terminated, true)) {
        child.fault = fault == child_fault::aborted ? fault : child.fault;
        return;
    }
    child.fault = fault;
    actions_.emplace_back(child_action::terminate{fault});
}

void child_supervisor::end_run(std::optional<child_fault> fault, time_point now) {
    const time_point start = run_ && run_->stage != run_stage::queued ? run_->unread_at : now;
    // The start and the end are rounded rather than the duration, so that runs of less than a
    // millisecond add up to the right time.
    using std::chrono::floor;
    actions_.emplace_back(child_action::end_run{
        fault, floor<std::chrono::milliseconds>(now) - floor<std::chrono::milliseconds>(start)});
    run_.reset();
}

void child_supervisor::fail_start(child_fault fault, time_point started_at, time_point now) {
    failed_lifetime_ = now - started_at;
    child_action::fail_start report{fault, run_.has_value()};
    run_.reset();
    if (++failed_start_count_ < (has_worked_ ? later_start_count_max : first_start_count_max)) {
        report.restart_in = restart_pause_.next();
        restart_at_ = now + *report.restart_in;
    } else {
        keeps_child_ = false;
    }
    actions_.emplace_back(report);
}

void child_supervisor::on_started_well() {
    has_worked_ = true;
    failed_start_count_ = 0;
    failed_lifetime_.reset();
    restart_at_ = {};
    restart_pause_.reset();
}

} // namespace taskwire::tools::scheduling

// The scheduler's use of leases, for tasks that outlast the broker's consumer timeout.
#include <commands/worker/scheduler/scheduler.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

/// The broker is about to take the task back, and would count that as a crash.
void scheduler::on_ack_deadline(task& which, claim& by) {
    if (by.is_extendable && has_unlimited_timeout_) {
        by.renew_at = never;
        return;
    }
    if (!which.is_in_progress() || which.is<state::restarting>())
        return give_up(which);
    const bool takes_lease = options_.long_runs == long_run_policy::lease;
    if (options_.long_runs != long_run_policy::ignore) {
        emit(which, {.kind = takes_lease ? event_kind::leased : event_kind::overdue,
                     .time = which.ran_for(now_).value_or(std::chrono::milliseconds{0})});
    }
    if (!takes_lease) {
        by.is_overdue = true;
        return;
    }
    which.lease = leases_.open(which.number);
    advance_lease(which);
}

void scheduler::advance_lease(task& which) {
    const outgoing copy{.lost_runs = which.crashes.count,
                        .ran_for = which.ran_for(now_),
                        .delay = which.facts.delay.note};
    if (leases_.advance(which.lease, copy, now_))
        return;
    end_lease(which, leases::aim::leave);
    if (!which.claim) {
        emit(which, {.kind = event_kind::lease_lost});
        on_claim_lost(which);
    }
}

/// Null if the task has ended, or has given up the lease.
task* scheduler::task_of_lease(std::uint64_t lease) {
    const delivery_number number = leases_.task_of(lease);
    return number == 0 ? nullptr : &tasks_.at(number);
}

void scheduler::on_lease_answer(std::uint64_t lease, const lease_answer& answer, time_point now) {
    now_ = now;
    const bool is_first_copy = leases_.held_in(lease).empty();
    const bool has_moved = leases_.answer(lease, answer, now);
    if (task* const which = task_of_lease(lease)) {
        if (has_moved)
            emit(*which, {.kind = event_kind::lease_held, .lease_queue = leases_.held_in(lease)});
        if (const auto by = which->claim; by && has_moved && is_first_copy) {
            which->claim.reset(); // the copy takes the place of the original
            settle(*by, false, lease_ack{lease});
        }
        advance_lease(*which);
    }
    update();
}

/// If the acknowledgement could not be sent, the broker redelivers the original, as after any loss
/// of a channel.
void scheduler::on_original_acknowledged(std::uint64_t lease, bool is_sent) {
    task* const which = task_of_lease(lease);
    if (which == nullptr)
        return;
    if (is_sent)
        return leases_.set_has_original(lease, true);
    end_lease(*which, leases::aim::end);
    on_claim_lost(*which);
}

/// Once the broker has the acknowledgement, the task can only come again from an expired lease.
void scheduler::on_original_settled(std::uint64_t lease, bool is_certain) {
    if (const task* const which = task_of_lease(lease)) {
        leases_.set_has_original(lease, !is_certain);
        emit(*which, {.kind = is_certain ? event_kind::lease_sole : event_kind::lease_doubtful,
                      .lease_queue = leases_.held_in(lease)});
    }
}

/// Does nothing if the task has no lease.
void scheduler::end_lease(task& which, leases::aim aim, std::optional<task_name> finished) {
    if (const std::uint64_t lease = std::exchange(which.lease, 0); lease != 0) {
        leases_.end(lease, aim, std::move(finished), now_);
        actions_.wake_at(next_timer(which).at);
    }
}

void scheduler::on_lease_deleted(const std::string& queue, removal result, const std::string& error,
                                 time_point now) {
    now_ = now;
    const leases::removal_result left = leases_.on_removed(queue, result, now);
    if (left.finished && !remember_finished(*left.finished))
        emit(*left.finished, {.kind = event_kind::ack_lost});
    if (left.is_given_up) {
        actions_.push(
            task_event{.kind = event_kind::lease_left, .error = error, .lease_queue = queue});
    }
}

} // namespace taskwire::tools::scheduling

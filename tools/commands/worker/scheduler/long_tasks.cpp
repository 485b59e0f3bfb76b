// The scheduler's use of leases, for tasks that outlast the broker's consumer timeout.
#include <commands/worker/scheduler/scheduler.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

/// The broker is about to take the task back, and the redelivery would count as a crash.
void scheduler::on_ack_deadline(task& held_task, claim& task_claim) {
    const bool is_unlimited = held_task.facts.is_from_classic_queue ? !timeouts_.applies_to_classic
                                                                    : timeouts_.is_extendable;
    if (task_claim.is_extendable && is_unlimited) {
        task_claim.renew_at = never;
        return;
    }
    if (!held_task.is_in_progress() || held_task.is<state::restarting>())
        return give_up(held_task);
    const bool takes_lease = options_.long_runs == long_run_policy::lease;
    if (options_.long_runs != long_run_policy::ignore) {
        emit(held_task, {.kind = takes_lease ? event_kind::leased : event_kind::overdue,
                         .time = held_task.ran_for(now_).value_or(std::chrono::milliseconds{0})});
    }
    if (!takes_lease) {
        task_claim.is_overdue = true;
        return;
    }
    held_task.lease = leases_.open(held_task.number);
    advance_lease(held_task);
}

void scheduler::advance_lease(task& held_task) {
    const outgoing copy{.lost_runs = held_task.crashes.count,
                        .ran_for = held_task.ran_for(now_),
                        .delay = held_task.facts.delay.note};
    if (leases_.advance(held_task.lease, copy, now_))
        return;
    end_lease(held_task, leases::aim::leave);
    if (!held_task.claim) {
        emit(held_task, {.kind = event_kind::lease_lost});
        on_claim_lost(held_task);
    }
}

/// Returns null if the task has ended, or has given up the lease.
task* scheduler::task_of_lease(std::uint64_t lease) {
    const delivery_number number = leases_.task_of(lease);
    return number == 0 ? nullptr : &tasks_.at(number);
}

void scheduler::on_lease_answer(std::uint64_t lease, const lease_answer& answer, time_point now) {
    now_ = now;
    const bool is_first_copy = leases_.held_in(lease).empty();
    const bool has_moved = leases_.answer(lease, answer, now);
    if (task* const held_task = task_of_lease(lease)) {
        if (has_moved)
            emit(*held_task,
                 {.kind = event_kind::lease_held, .lease_queue = leases_.held_in(lease)});
        if (const auto task_claim = held_task->claim; task_claim && has_moved && is_first_copy) {
            held_task->claim.reset(); // the copy takes the place of the original
            settle(*task_claim, false, lease_ack{lease});
        }
        advance_lease(*held_task);
    }
    update();
}

/// If the acknowledgement could not be sent, the broker redelivers the original message, as after
/// any loss of a channel.
void scheduler::on_original_acknowledged(std::uint64_t lease, bool is_sent) {
    task* const held_task = task_of_lease(lease);
    if (held_task == nullptr)
        return;
    if (is_sent)
        return leases_.set_has_original(lease, true);
    end_lease(*held_task, leases::aim::end);
    on_claim_lost(*held_task);
}

/// Once the broker has received the acknowledgement of the original message, the task can be
/// delivered again only if its lease expires.
void scheduler::on_original_settled(std::uint64_t lease, bool is_certain) {
    if (const task* const held_task = task_of_lease(lease)) {
        leases_.set_has_original(lease, !is_certain);
        emit(*held_task, {.kind = is_certain ? event_kind::lease_sole : event_kind::lease_doubtful,
                          .lease_queue = leases_.held_in(lease)});
    }
}

/// Does nothing if the task has no lease.
void scheduler::end_lease(task& held_task, leases::aim aim, std::optional<task_name> finished) {
    if (const std::uint64_t lease = std::exchange(held_task.lease, 0); lease != 0) {
        leases_.end(lease, aim, std::move(finished), now_);
        actions_.wake_at(next_timer(held_task).at);
    }
}

void scheduler::on_lease_deleted(const std::string& queue, removal result, const std::string& error,
                                 time_point now) {
    now_ = now;
    const leases::removal_result outcome = leases_.on_removed(queue, result, now);
    if (outcome.finished && !remember_finished(*outcome.finished))
        emit(*outcome.finished, {.kind = event_kind::ack_lost});
    if (outcome.is_given_up) {
        actions_.push(
            task_event{.kind = event_kind::lease_left, .error = error, .lease_queue = queue});
    }
}

} // namespace taskwire::tools::scheduling

// Tasks that run for longer than the broker waits for an acknowledgement.
#include <scheduler/desk.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

/// The broker would take the task back: a queue of its own keeps a copy instead.
void desk::on_long_task(held_task& task, claim& by) {
    tell(task, {.what = options_.may_lease ? task_event::kind::leased : task_event::kind::overdue,
                .time = task.ran_for(now_).value_or(std::chrono::milliseconds{0})});
    if (!options_.may_lease) {
        by.is_told = true;
        return;
    }
    task.resting_channel = by.channel;
    ++channels_[by.channel].lease_count;
    task.lease = leases_.open(task.number);
    make_room(); // before the ack: the broker would deliver another task into the busy slot
    advance_lease(task);
}

void desk::advance_lease(held_task& task) {
    if (leases_.advance(task, now_))
        return;
    end_lease(task, aim::leave);
    if (!task.settled_by) {
        tell(task, {.what = task_event::kind::lease_lost});
        on_claim_lost(task);
    }
}

held_task* desk::task_of(std::uint64_t lease) {
    const delivery_number number = leases_.task_of(lease);
    return number == 0 ? nullptr : &tasks_.at(number);
}

void desk::leased(std::uint64_t lease, const lease_answer& says, time_point now) {
    now_ = now;
    const bool is_first_copy = leases_.held_in(lease).empty();
    const bool has_moved = leases_.answer(lease, says, now);
    if (held_task* const task = task_of(lease)) {
        if (has_moved)
            tell(*task, {.what = task_event::kind::lease_held, .queue = leases_.held_in(lease)});
        if (has_moved && is_first_copy)
            replace_delivery(*task);
        advance_lease(*task);
    }
    update();
}

/// The broker has a copy of the task, so it need not wait for the original any longer.
void desk::replace_delivery(held_task& task) {
    const auto by = std::exchange(task.settled_by, std::nullopt);
    if (!by)
        return;
    settle(*by, order::settle::how::ack,
           pending_ack{.is = pending_ack::purpose::leased, .lease = task.lease});
}

/// The acknowledgement of the original is on its way, or cannot be sent: then the broker delivers
/// it again, as after any loss of a channel.
void desk::on_replaced(held_task& task, bool is_sent) {
    if (is_sent) {
        task.may_come_again = true;
        return;
    }
    end_lease(task, aim::end);
    on_claim_lost(task);
}

/// Once the broker has the ack, the same task may only come from an expired lease.
void desk::on_sole(held_task& task, bool is_certain) {
    task.may_come_again = !is_certain;
    tell(task,
         {.what = is_certain ? task_event::kind::lease_sole : task_event::kind::lease_doubtful,
          .queue = leases_.held_in(task.lease)});
}

/// Does nothing if the task has no lease.
void desk::end_lease(held_task& task, aim how, std::optional<finished_task> finished) {
    if (const auto resting = std::exchange(task.resting_channel, std::nullopt))
        --channels_[*resting].lease_count;
    if (const std::uint64_t lease = std::exchange(task.lease, 0); lease != 0)
        leases_.end(lease, how, std::move(finished), now_);
}

void desk::removed(const std::string& queue, removal how, const std::string& why, time_point now) {
    now_ = now;
    const lease_book::removal_result left = leases_.on_removed(queue, how, now);
    if (left.finished && !remember(*left.finished))
        tell(*left.finished, {.what = task_event::kind::ack_lost});
    if (left.is_given_up)
        tell({.what = task_event::kind::lease_left, .error = why, .queue = queue});
}

} // namespace taskwire::tools::scheduling

#include <desk/desk.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::desk {

namespace {

constexpr std::chrono::seconds removal_pause{1};

} // namespace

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
    task.lease = ++last_lease_;
    leases_.emplace(last_lease_, kept_lease{lease_course(options_.lease_time), task.number});
    make_room(); // before the ack: the broker would deliver another task into the busy slot
    advance(last_lease_);
}

void desk::advance(std::uint64_t number) {
    const auto found = leases_.find(number);
    if (found == leases_.end())
        return;
    kept_lease& each = found->second;
    if (each.wants != aim::hold) {
        if (!each.course.is_under_way())
            conclude(number);
        return;
    }
    held_task& task = tasks_.at(each.task);
    if (auto step = each.course.next(now_)) {
        step->lease = number;
        step->task = task.number;
        step->lost_runs = task.lost_runs;
        step->ran_for = task.ran_for(now_);
        step->delay = task.facts.delay.note;
        give(*std::move(step));
    }
    if (!each.course.is_lost())
        return watch(each.course.next_at());
    end_lease(task, aim::leave);
    if (!task.settled_by) {
        tell(task, {.what = task_event::kind::lease_lost});
        on_claim_lost(task);
    }
}

void desk::leased(std::uint64_t number, const lease_answer& says, time_point now) {
    now_ = now;
    kept_lease& each = leases_.at(number);
    const std::string before = each.course.held_in();
    each.course.answer(says, now);
    if (each.wants == aim::hold && each.course.held_in() != before) {
        held_task& task = tasks_.at(each.task);
        tell(task, {.what = task_event::kind::lease_held, .queue = each.course.held_in()});
        if (before.empty())
            replace_delivery(task);
    }
    advance(number);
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
void desk::on_replaced(std::uint64_t lease, bool is_sent) {
    const auto found = leases_.find(lease);
    if (found == leases_.end() || found->second.task == 0)
        return; // the task has ended
    held_task& task = tasks_.at(found->second.task);
    if (is_sent) {
        task.may_come_again = true;
        return;
    }
    end_lease(task, aim::end);
    on_claim_lost(task);
}

/// Once the broker has the ack, the same task may only come from an expired lease.
void desk::on_sole(std::uint64_t lease, bool is_certain) {
    const auto found = leases_.find(lease);
    if (found == leases_.end() || found->second.task == 0)
        return;
    held_task& task = tasks_.at(found->second.task);
    task.may_come_again = !is_certain;
    tell(task,
         {.what = is_certain ? task_event::kind::lease_sole : task_event::kind::lease_doubtful,
          .queue = found->second.course.held_in()});
}

/// Does nothing if the task has no lease.
void desk::end_lease(held_task& task, aim how, std::optional<finished_task> finished) {
    if (const auto resting = std::exchange(task.resting_channel, std::nullopt))
        --channels_[*resting].lease_count;
    const std::uint64_t number = std::exchange(task.lease, 0);
    if (number == 0)
        return;
    kept_lease& each = leases_.at(number);
    each.task = 0;
    each.wants = how;
    each.finished = std::move(finished);
    if (!each.course.is_under_way())
        conclude(number);
}

void desk::conclude(std::uint64_t lease) {
    const kept_lease ended = std::move(leases_.extract(lease).mapped());
    if (ended.wants != aim::end)
        return;
    const std::vector<std::string> queues = ended.course.queues();
    for (const std::string& each : queues)
        remove(each, &each == &queues.back() ? ended.finished : std::nullopt);
}

/// Deletes the queue of a lease with what is in it. It tries again until the copy has gone back:
/// whoever takes that deletes the queue.
void desk::remove(std::string queue, std::optional<finished_task> finished) {
    const bool is_known = std::any_of(removals_.begin(), removals_.end(),
                                      [&](const auto& each) { return each.queue == queue; });
    if (is_known)
        return;
    give(order::remove{queue});
    removals_.push_back({.queue = std::move(queue),
                         .tried_until = now_ + options_.lease_time,
                         .is_under_way = true,
                         .finished = std::move(finished)});
}

void desk::removed(const std::string& queue, removal how, const std::string& why, time_point now) {
    now_ = now;
    const auto found = std::find_if(removals_.begin(), removals_.end(),
                                    [&](const auto& each) { return each.queue == queue; });
    pending_removal each = std::move(*found);
    removals_.erase(found);
    if (how == removal::done)
        return;
    if (const auto task = std::exchange(each.finished, std::nullopt); task && !remember(*task))
        tell(*task, {.what = task_event::kind::ack_lost});
    if (how == removal::refused || now >= each.tried_until)
        return tell({.what = task_event::kind::lease_left, .error = why, .queue = queue});
    each.is_under_way = false;
    each.again_at = now + removal_pause;
    watch(each.again_at);
    removals_.push_back(std::move(each));
}

void desk::retry_removals() {
    for (pending_removal& each : removals_) {
        if (!each.is_under_way && each.again_at <= now_) {
            each.is_under_way = true;
            give(order::remove{each.queue});
        }
        if (!each.is_under_way)
            watch(each.again_at);
    }
}

} // namespace taskwire::tools::desk

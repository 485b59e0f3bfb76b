// Tasks that wait for a slot: which stay, and which must run alone.
#include <scheduler/desk.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

/// Lets the chosen channels take tasks. The others give back what they have.
void desk::make_room() {
    const held_task* const lone = find_lone_task();
    channels_.plan({.has_lone_task = lone != nullptr,
                    .lone_channel = lone != nullptr ? lone->bound_channel() : std::nullopt,
                    .has_waiting = count(held_task::stage::waiting) > 0,
                    .takes_none = !breaker_.may_begin(busy_count(), now_)},
                   now_);
    for (std::size_t number = 0; number < channels_.size(); ++number) {
        channels_.direct(number);
        const bool are_unwanted =
            !channels_.wants_tasks_of(number) || drain_ > drain_state::surplus;
        if (are_unwanted || lone != nullptr)
            give_back_waiting(channels_[number], are_unwanted ? nullptr : lone);
    }
    channels_.look_around(now_);
}

/// Not while the channel has room: their copies might come to it again and again.
void desk::give_back_waiting(const task_channel& from, const held_task* but) {
    const bool has_room =
        takes_tasks() && from.phase == channel_phase::consuming && !from.is_full();
    if (from.waiting.empty() || has_room)
        return;
    for (const delivery_number number : std::deque(from.waiting))
        if (held_task& each = tasks_.at(number); &each != but)
            give_back(each, {});
}

bool desk::is_stuck() const {
    if (is_idle() || oldest_begin() != never)
        return false;
    if (slots_.free_count() == 0)
        return true;
    // A delayed task has no slot, but fills its channel. A task that runs alone stops the others.
    return count(held_task::stage::waiting) == 0 && !is_throttled() && !channels_.has_room();
}

// --- tasks that run alone

bool desk::must_run_alone(std::uint64_t lost_runs) const {
    return lost_runs > 0 && options_.retries.is_worn_out(lost_runs + 1);
}

/// From its delivery to its end.
held_task* desk::find_lone_task() {
    if (!std::exchange(may_have_lone_task_, false))
        return nullptr;
    held_task* waits = nullptr;
    for (auto& [number, each] : tasks_) {
        if (!must_run_alone(each.lost_runs))
            continue;
        may_have_lone_task_ = true;
        if (each.has_slot() && each.bound_channel())
            return &each;
        if (waits == nullptr && each.is == held_task::stage::waiting)
            waits = &each;
    }
    return waits;
}

/// True if a crash would cost no other task a run: none is here, and none is on its way here or
/// back to the queue.
bool desk::is_alone() const {
    return channels_.is_quiet() && busy_count() == 0 && !is_returning();
}

} // namespace taskwire::tools::scheduling

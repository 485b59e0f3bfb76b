// Which channels take tasks.
#include <desk/desk.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::desk {

/// Lets the chosen channels take tasks. The others give back what they have.
void desk::make_room() {
    const held_task* const lone = find_lone_task();
    const bool has_waiting = count(held_task::stage::waiting) > 0;
    const bool takes_none = !breaker_.may_begin(busy_count(), now_);
    is_wary_ = lone != nullptr || breaker_.is_open() || (is_wary_ && !has_waiting);
    choice_.choose(lone != nullptr ? lone->bound_channel() : std::nullopt, breaker_.is_open(),
                   has_waiting);
    if (has_rota()) {
        if (lone == nullptr) // one channel would leave out the other queues
            choice_.choose_all();
        if (lone != nullptr || takes_none)
            rota_.doubt_all();
        rota_.plan(loads(), seat_count(slots_.free_count()), now_);
    }
    for (std::size_t number = 0; number < channels_.size(); ++number) {
        const task_channel& each = channels_[number];
        const bool is_shunned = lone == nullptr && has_rota() && rota_.shuns(each.queue);
        if (takes_tasks())
            direct(number, takes_none || is_shunned);
        const bool are_unwanted =
            takes_none || is_shunned || !choice_.includes(number) || drain_ > drain_state::surplus;
        if (are_unwanted || lone != nullptr)
            give_back_waiting(each, are_unwanted ? nullptr : lone);
    }
    if (has_rota() && slots_.free_count() > seat_count(slots_.free_count()))
        watch(pace_.grows_at(now_));
    if (has_rota() && lone == nullptr && !takes_none)
        look_around();
}

void desk::direct(std::size_t channel, bool must_rest) {
    task_channel& it = channels_[channel];
    const std::size_t prefetch_count = is_wary_ ? 1 : options_.prefetch_of(it.queue);
    const bool is_unfit = it.prefetch_count != prefetch_count && it.phase < channel_phase::at_rest;
    const channel_state state{it.phase == channel_phase::consuming, it.claim_count > 0,
                              must_rest || is_unfit || it.lease_count > 0 ||
                                  (is_lending_ && channel == 0)};
    if (!choice_.may_take(channel, state))
        return rest(channel);
    if (!it.is_told_to_rest)
        return;
    if (has_rota() && (it.claim_count > 0 || !rota_.take_channel(it.queue)))
        return rest(channel);
    it.is_told_to_rest = false;
    it.prefetch_count = prefetch_count;
    give(order::resume{channel, prefetch_count});
}

void desk::rest(std::size_t channel) {
    task_channel& it = channels_[channel];
    if (!std::exchange(it.is_told_to_rest, true) || it.phase < channel_phase::at_rest)
        give(order::rest{channel, it.is_full()});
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
    for (std::size_t number = 0; number < channels_.size(); ++number) {
        const bool is_its_own = choice_.is_only(number) && channels_[number].prefetch_count == 1;
        if (!is_its_own && channels_[number].phase < channel_phase::at_rest)
            return false;
    }
    return busy_count() == 0 && !is_returning();
}

// --- several queues, and a rate

std::vector<queue_load> desk::loads() const {
    std::vector<queue_load> result(options_.weights.size());
    for (const task_channel& each : channels_) {
        queue_load& load = result[each.queue];
        load.running = slots_.count_of(each.queue);
        load.waiting += each.waiting.empty() ? 0 : 1;
        load.hungry += each.is_hungry() ? 1 : 0;
    }
    return result;
}

std::size_t desk::seat_count(std::size_t free_count) const {
    const std::size_t size = options_.prefetch_count;
    return std::min({free_count, (pace_.count_soon(now_) + size - 1) / size,
                     breaker_.is_open() ? 1 : free_count});
}

/// The task is about to leave its slot. Its acknowledgement brings the next one from the same
/// queue, unless the channel rests before that.
void desk::pass_slot_on(const held_task& task) {
    if (!has_rota() || !task.settled_by)
        return;
    const task_channel& own = channels_[task.settled_by->channel];
    std::vector<queue_load> then = loads();
    --then[own.queue].running;
    then[own.queue].hungry += own.waiting.empty() ? 1 : 0;
    rota_.plan(then, seat_count(slots_.free_count() + 1), now_);
    if (rota_.has_surplus(own.queue))
        rest(task.settled_by->channel);
}

void desk::look_around() {
    for (std::size_t number = 0; number < channels_.size(); ++number)
        if (channels_[number].is_listening() && rota_.take_look(channels_[number].queue, now_))
            give(order::look{number});
    watch(rota_.next_at());
}

void desk::looked(std::size_t channel, bool is_empty, time_point now) {
    now_ = now;
    const task_channel& on = channels_[channel];
    rota_.on_look(on.queue, is_empty && on.is_listening(), now);
    update();
}

bool desk::awaits_task(std::size_t queue) const {
    return takes_tasks() && busy_count() < options_.slot_count &&
           std::ranges::any_of(
               channels_,
               [queue](const task_channel& each) {
                   return each.queue == queue && each.is_hungry();
               });
}

} // namespace taskwire::tools::desk

#include <scheduler/channel_board.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

channel_board::channel_board(const desk_options& how, const slots& places, const pace& rate,
                             const breaker& failures, agenda& out)
    : options_(how),
      slots_(places),
      pace_(rate),
      breaker_(failures),
      out_(out),
      rota_(how.weights, how.is_strict) {
    for (std::size_t number = 0; number < how.channel_count; ++number) {
        const std::size_t queue = how.queue_of(number);
        channels_.push_back({.is_told_to_rest = how.needs_rota(),
                             .queue = queue,
                             .prefetch_count = how.prefetch_of(queue)});
    }
}

void channel_board::on_delivery(std::size_t channel) {
    task_channel& from = channels_[channel];
    ++from.claim_count;
    while (!from.unproven.empty() && from.unproven.size() + from.claim_count > from.prefetch_count)
        from.unproven.pop_front();
    rota_.on_delivery(from.queue);
}

void channel_board::on_breaker_closed() {
    choice_.choose_all();
    is_wary_ = false;
}

// --- which channels take tasks

void channel_board::plan(const demand& need, time_point now) {
    need_ = need;
    is_wary_ = need.has_lone_task || breaker_.is_open() || (is_wary_ && !need.has_waiting);
    choice_.choose(need.lone_channel, breaker_.is_open(), need.has_waiting);
    if (!has_rota())
        return;
    if (!need.has_lone_task) // one channel would leave out the other queues
        choice_.choose_all();
    if (need.has_lone_task || need.takes_none)
        rota_.doubt_all();
    rota_.plan(loads(), seat_count(slots_.free_count(), now), now);
}

bool channel_board::must_rest(std::size_t channel) const {
    return need_.takes_none ||
           (!need_.has_lone_task && has_rota() && rota_.shuns(channels_[channel].queue));
}

void channel_board::direct(std::size_t channel) {
    if (!is_open_)
        return;
    task_channel& it = channels_[channel];
    const std::size_t prefetch_count = is_wary_ ? 1 : options_.prefetch_of(it.queue);
    const bool is_unfit = it.prefetch_count != prefetch_count && it.phase < channel_phase::at_rest;
    const channel_state state{it.phase == channel_phase::consuming, it.claim_count > 0,
                              must_rest(channel) || is_unfit || it.lease_count > 0 ||
                                  (is_lending_ && channel == 0)};
    if (!choice_.may_take(channel, state))
        return rest(channel);
    if (!it.is_told_to_rest)
        return;
    if (has_rota() && (it.claim_count > 0 || !rota_.take_channel(it.queue)))
        return rest(channel);
    it.is_told_to_rest = false;
    it.prefetch_count = prefetch_count;
    out_.give(order::resume{channel, prefetch_count});
}

void channel_board::rest(std::size_t channel) {
    task_channel& it = channels_[channel];
    if (!std::exchange(it.is_told_to_rest, true) || it.phase < channel_phase::at_rest)
        out_.give(order::rest{channel, it.is_full()});
}

bool channel_board::is_quiet() const {
    for (std::size_t number = 0; number < channels_.size(); ++number) {
        const bool is_its_own = choice_.is_only(number) && channels_[number].prefetch_count == 1;
        if (!is_its_own && channels_[number].phase < channel_phase::at_rest)
            return false;
    }
    return true;
}

bool channel_board::has_room() const {
    return std::ranges::any_of(channels_, [](const task_channel& each) {
        return !each.is_told_to_rest && !each.is_full();
    });
}

bool channel_board::has_ended() const {
    return std::ranges::all_of(
        channels_, [](const task_channel& each) { return each.phase == channel_phase::ended; });
}

// --- several queues, and a rate

std::vector<queue_load> channel_board::loads() const {
    std::vector<queue_load> result(options_.weights.size());
    for (const task_channel& each : channels_) {
        queue_load& load = result[each.queue];
        load.running = slots_.count_of(each.queue);
        load.waiting += each.waiting.empty() ? 0 : 1;
        load.hungry += each.is_hungry() ? 1 : 0;
    }
    return result;
}

std::size_t channel_board::seat_count(std::size_t free_count, time_point now) const {
    const std::size_t size = options_.prefetch_count;
    return std::min({free_count, (pace_.count_soon(now) + size - 1) / size,
                     breaker_.is_open() ? 1 : free_count});
}

/// Its acknowledgement brings the next task from the same queue, unless the channel rests before
/// that.
void channel_board::pass_slot_on(const held_task& task, time_point now) {
    if (!has_rota() || !task.settled_by)
        return;
    const task_channel& own = channels_[task.settled_by->channel];
    std::vector<queue_load> then = loads();
    --then[own.queue].running;
    then[own.queue].hungry += own.waiting.empty() ? 1 : 0;
    rota_.plan(then, seat_count(slots_.free_count() + 1, now), now);
    if (rota_.has_surplus(own.queue))
        rest(task.settled_by->channel);
}

void channel_board::look_around(time_point now) {
    if (!has_rota())
        return;
    if (slots_.free_count() > seat_count(slots_.free_count(), now))
        out_.watch(pace_.grows_at(now));
    if (need_.has_lone_task || need_.takes_none)
        return;
    for (std::size_t number = 0; number < channels_.size(); ++number)
        if (channels_[number].is_listening() && rota_.take_look(channels_[number].queue, now))
            out_.give(order::look{number});
    out_.watch(rota_.next_at());
}

void channel_board::on_look(std::size_t channel, bool is_empty, time_point now) {
    const task_channel& on = channels_[channel];
    rota_.on_look(on.queue, is_empty && on.is_listening(), now);
}

bool channel_board::awaits_task(std::size_t queue) const {
    return is_open_ && std::ranges::any_of(channels_, [queue](const task_channel& each) {
               return each.queue == queue && each.is_hungry();
           });
}

} // namespace taskwire::tools::scheduling

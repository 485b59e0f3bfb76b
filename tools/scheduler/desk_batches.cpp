// Tasks that share one run. They come from one channel, so that one acknowledgement settles them.
#include <scheduler/desk.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

/// A task that has failed before, or may have, would take the others along.
bool desk::may_share_run(const held_task& task) const {
    const task_facts& facts = task.facts;
    return options_.has_batches() && !channels_.is_wary() && facts.fits_batch && !facts.is_again &&
           facts.identity.attempt == 1 && task.lost_runs == 0;
}

/// When it may begin: it waits for others while more can come.
time_point desk::ripe_at(const held_task& task) const {
    const task_channel& from = channels_[task.channel];
    const bool may_grow = may_share_run(task) && takes_tasks() && !from.is_told_to_rest &&
                          !from.is_full() &&
                          started_ + from.waiting.size() < options_.task_count_max;
    return may_grow ? task.waits_since + options_.batch_wait : now_;
}

std::vector<delivery_number> desk::batch_behind(const held_task& first) const {
    std::vector<delivery_number> result;
    if (!may_share_run(first))
        return result;
    for (const delivery_number each : channels_[first.channel].waiting)
        if (each != first.number && may_share_run(tasks_.at(each)) &&
            started_ + result.size() + 1 < options_.task_count_max)
            result.push_back(each);
    return result;
}

/// A command that was terminated for one task's sake has done none, whatever it says. Only exit
/// status 0 acknowledges a batch: a command that exits with a stop code may have read only a part.
void desk::end_batch(const held_task& first, const run_result& how) {
    const auto members = find([&](const held_task& each) { return each.run_of == first.number; });
    const bool asks_to_stop = how.what == verdict::done_then_drain && !first.is_terminated;
    const bool is_done =
        asks_to_stop ? how.exit_status == 0 : how.what == verdict::done && !first.is_terminated;
    if (asks_to_stop)
        ask_for_end(first, "asked for it with " + how.error);
    if (is_done) {
        channels_.pass_slot_on(first, now_);
    } else if (!first.is_terminated && !asks_to_stop) {
        tell(first, {.what = task_event::kind::batch_failed,
                     .error = how.error,
                     .count = members.size(),
                     .exit_status = how.exit_status});
    }
    auto time_left = how.wall_time;
    auto count_left = std::ssize(members);
    for (const delivery_number number : members) {
        held_task& each = tasks_.at(number);
        const auto own_time = time_left / count_left--;
        time_left -= own_time;
        each.run_of = 0;
        each.is_terminated = each.leads_batch = false;
        each.facts.is_again = true;
        if (is_done)
            each.result.exit_status = how.exit_status;
        if (is_done || each.abandoned_as)
            finish(each, {each.abandoned_as.value_or(task_fate::done), own_time});
        else if (asks_to_stop && each.bound_channel())
            finish(each, {task_fate::handed_back});
        else
            turns_[each.slot].push_back(number);
    }
}

/// The tasks of a batch that has failed keep its slot, and run there one after the other. Like
/// any task that has begun, one runs on if nobody settles it: no queue may have it.
void desk::take_turns() {
    const bool must_go =
        stopped_at_ || breaker_.is_open() || (drain_ > drain_state::surplus && !is_count_reached());
    for (auto& [slot, left] : turns_) {
        if (must_go)
            for (const delivery_number number : std::deque(left))
                if (held_task& each = tasks_.at(number); each.bound_channel() || stopped_at_)
                    finish(each, {task_fate::handed_back});
        if (!left.empty() && left.size() == slots_.tasks_in(slot) && is_due(pace_.next_at())) {
            pace_.on_begin(1, now_);
            run(tasks_.at(left.front()));
            left.pop_front();
        }
    }
    std::erase_if(turns_, [](const auto& each) { return each.second.empty(); });
}

} // namespace taskwire::tools::scheduling

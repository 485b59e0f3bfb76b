// The short way of a body that is only passed on. While nothing happens to it, the desk keeps just
// its claim; before anything else is decided, it becomes a held_task like all others.
#include <scheduler/desk.hpp>

namespace taskwire::tools::scheduling {

delivery_number desk::pass(std::size_t channel, time_point now) {
    task_channel& from = channels_[channel];
    const bool may_begin = takes_tasks() && count(held_task::stage::waiting) == 0 &&
                           busy_count() < options_.slot_count && !from.is_full() &&
                           started_ + 1 < options_.task_count_max && pace_.next_at() <= now;
    if (options_.has_commands || channels_.has_rota() || !may_begin)
        return 0;
    evidence_.judge({}, options_.retries.lost_run_count_max);
    pace_.on_begin(1, now);
    ++started_;
    ++from.claim_count;
    passing_.push_back({.channel = channel, .delivery = ++last_number_, .since = now});
    return last_number_;
}

void desk::written(std::span<const delivery_number> tasks, time_point now) {
    now_ = now;
    while (!tasks.empty()) {
        // A row of them from one channel needs one order.
        const claim first = passing_.empty() ? claim{} : passing_.front();
        std::size_t size = 0;
        while (size < tasks.size() && !passing_.empty() &&
               passing_.front().delivery == tasks[size] &&
               passing_.front().channel == first.channel) {
            passing_.pop_front();
            ++size;
        }
        if (size == 0) {
            ended(tasks[size++], {}, now);
        } else {
            task_channel& from = channels_[first.channel];
            from.claim_count -= size;
            give(order::settle_row{first.delivery, size});
            tell({.what = task_event::kind::written, .count = size, .from = from.queue});
        }
        tasks = tasks.subspan(size);
    }
    update();
}

void desk::hold_passing() {
    for (const claim& each : passing_) {
        held_task& task = hold(each, {});
        task.begun_at = each.since;
        task.run_of = task.number;
        task.slot = slots_.take(task.queue(), 1);
        enter(task, held_task::stage::running);
    }
    passing_.clear();
}

} // namespace taskwire::tools::scheduling

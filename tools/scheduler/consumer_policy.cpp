#include <scheduler/consumer_policy.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

void consumer_policy::on_count(std::size_t queue, std::uint64_t ready, time_point now) {
    queue_state& of = queues_[queue];
    of.ready = ready;
    of.counted_at = now;
    of.empty_since = ready > 0 ? never : std::min(of.empty_since, now);
}

void consumer_policy::on_delivery(const origin& from) {
    queue_state& of = queues_[from.queue];
    of.ready = saturating_sub(of.ready, 1);
    if (of.run_count > 0)
        expects_short_run_ = of.was_last_run_short;
}

void consumer_policy::on_run_ended(std::size_t queue, std::chrono::nanoseconds run_time) {
    queue_state& of = queues_[queue];
    ++of.run_count;
    expects_short_run_ = of.was_last_run_short = run_time < short_run;
    of.has_long_runs = of.has_long_runs || run_time >= long_run;
}

void consumer_policy::on_room(bool has_spare_slot, time_point now) {
    if (std::exchange(has_spare_slot_, has_spare_slot) != has_spare_slot)
        room_changed_at_ = now;
    if (wants_idle_consumers_ == has_spare_slot || !options_.has_several_queues())
        return;
    const time_point due_at =
        has_spare_slot
            ? std::min(room_changed_at_ + options_.polling.subscribe_after, may_subscribe_at_)
            : room_changed_at_ + (expects_short_run_ ? short_run : std::chrono::milliseconds{0});
    if (!actions_.is_due(due_at, now))
        return;
    wants_idle_consumers_ = has_spare_slot;
    may_subscribe_at_ = now + subscribe_interval;
    actions_.wake_at(now); // the consumers have been planned already
}

queue_access consumer_policy::adjust(std::size_t queue, queue_access usual, time_point now) const {
    const time_point empty_since = queues_[queue].empty_since;
    if (usual.subscribes_when_idle && wants_idle_consumers_ && empty_since != never &&
        actions_.is_due(empty_since + options_.polling.subscribe_after, now)) {
        usual.consumer_count = 1;
        usual.expects_deliveries = true; // the first task after a lull rarely comes alone
    } else if (usual.subscribes_to_backlog && has_backlog(queue, now)) {
        usual.consumer_count = options_.consumer_count;
        usual.consumer_prefetch = options_.batch_size;
        usual.expects_deliveries = true;
    }
    return usual;
}

bool consumer_policy::has_backlog(std::size_t queue, time_point now) const {
    const queue_state& of = queues_[queue];
    return of.was_last_run_short && of.ready >= 2 * options_.prefetch &&
           !actions_.is_due(of.counted_at + backlog_lifetime, now);
}

bool consumer_policy::may_run_long(std::size_t queue) const {
    return queues_[queue].has_long_runs || queues_[queue].run_count < trial_run_count;
}

} // namespace taskwire::tools::scheduling

// The poller's fetches from queues that report no tasks. Such a queue may still have tasks if it
// lacks a leader or is federated.
#include <commands/worker/scheduler/poller.hpp>

namespace taskwire::tools::scheduling {

/// Returns a multiple of the interval, so that the probes of all queues coincide.
time_point poller::next_probe_at(time_point now, std::chrono::milliseconds interval) {
    return time_point(interval * ((now.time_since_epoch() + interval * 3 / 2) / interval));
}

void poller::postpone(time_point& timer, std::chrono::milliseconds interval, time_point now) {
    if (timer != never)
        timer = next_probe_at(now, interval);
}

void poller::on_task_seen(source& queue_source, time_point now) const {
    queue_source.is_pulling =
        queue_source.uses.federation &&
        (queue_source.is_pulling || now - upstream_time < queue_source.waited_at);
    if (queue_source.is_pulling)
        queue_source.federation_at = now + upstream_time;
    else
        postpone(queue_source.federation_at, options_.polling.federation, now);
}

/// True if the queue reports no tasks, and there is room for a task should a fetch bring one
/// anyway.
bool poller::may_try_empty(const capacity& room, std::size_t queue) const {
    const source& queue_source = sources_[queue];
    const queue_capacity& queue_room = room.queues[queue];
    return queue_room.run_limit > queue_source.reserved && may_poll(queue) &&
           queue_source.ready == 0U && !queue_source.probe.is_in_flight() &&
           !queue_source.fetch.is_in_flight();
}

/// A probe may bring a task, so it needs a slot like any fetch. Returns the number of slots used.
std::uint64_t poller::send_probes(const capacity& room, std::uint64_t free_count, time_point now) {
    std::uint64_t count = 0;
    for (std::size_t queue = 0; queue < sources_.size() && count < free_count; ++queue) {
        source& queue_source = sources_[queue];
        if (now >= queue_source.probe_at && may_try_empty(room, queue)) {
            send(queue_source.probe, 1, now);
            actions_.push(action::fetch{.queue = queue, .is_probe = true});
            ++count;
        }
    }
    return count;
}

/// Sends temporary consumers to empty queues, in case they are federated. A fetch from a queue
/// without a leader would make the broker close the main connection, so a probe comes first. The
/// probes of all queues precede the fetches, so that the control connection is open only briefly.
void poller::serve_federation(const capacity& room, std::uint64_t spare_count, time_point now) {
    std::vector<std::size_t> due;
    for (std::size_t queue = 0; queue < sources_.size() && spare_count > 0; ++queue) {
        source& queue_source = sources_[queue];
        if (now < queue_source.federation_at || queue_source.poll.is_in_flight() ||
            !may_try_empty(room, queue))
            continue;
        if (now < queue_source.leader_seen_at + leader_lifetime)
            due.push_back(queue);
        else
            queue_source.probe_at = now;
    }
    spare_count -= send_probes(room, spare_count, now);
    for (std::size_t next = 0; next < due.size() && next < spare_count; ++next) {
        source& queue_source = sources_[due[next]];
        queue_source.waited_at = never;
        queue_source.is_pulling = false;
        send(queue_source.fetch, 1, now);
        actions_.push(action::fetch{.queue = due[next], .uses_consumer = true});
    }
}

} // namespace taskwire::tools::scheduling

#include <commands/worker/scheduler/poller.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// How long bulk fetches are suspended after a bulk fetch has brought no task. The queue may have a
/// single active consumer, in which case a temporary consumer receives nothing.
constexpr std::chrono::minutes bulk_pause{1};

} // namespace

poller::poller(const scheduler_options& options, const consumer_set& consumers,
               action_queue& actions)
    : options_(options),
      consumers_(consumers),
      actions_(actions),
      selector_(options),
      sources_(options.queue_count()),
      slots_(options.queue_count()),
      running_(options.queue_count()),
      idle_pause_(idle_pause_min, options_.polling.idle) {}

void poller::set_access(std::size_t queue, const queue_access& access, const queue_traits& traits,
                        time_point now) {
    source& queue_source = sources_[queue];
    queue_source.access = access;
    queue_source.uses = choose_consumer_uses(options_, access, traits);
    queue_source.ready.reset();
    queue_source.probe_at = queue_source.is_polled() && consumers_of(access).count == 0
                                ? next_probe_at(now, options_.polling.probe)
                                : never;
    // The first federation fetch comes early, so that a worker with --exit-when-idle sends one
    // before it exits.
    queue_source.federation_at =
        queue_source.uses.federation ? now + options_.polling.federation / 5 : never;
    counts_expire_at_ = idle_poll_at_ = now;
}

void poller::on_connected(bool has_unlimited_timeout, time_point now) {
    has_unlimited_timeout_ = has_unlimited_timeout;
    counts_expire_at_ = now;
    for (source& each : sources_)
        if (needs_turns(options_, each.access))
            each.delivery_due_at = now + first_delivery_wait;
}

void poller::on_start(std::size_t queue, std::chrono::nanoseconds rate_time) {
    slots_[queue].granted = saturating_sub(slots_[queue].granted, 1);
    selector_.charge(queue, rate_time);
}

void poller::on_end(std::size_t queue, std::chrono::nanoseconds run_time, time_point now) {
    // With --strict, poll again before the slot is reused: the first queue may have a new task.
    if (options_.is_strict && sources_.front().ready == 0U)
        counts_expire_at_ = now;
    if (run_time < queue_selector::run_time_min && !is_rate_bound_)
        selector_.charge(queue, queue_selector::run_time_min - run_time);
}

// --- answers

void poller::set_ready(source& queue_source, std::uint64_t ready, time_point now) const {
    queue_source.ready = ready;
    queue_source.ready_since = ready == 0 ? never : std::min(queue_source.ready_since, now);
    if (ready > 0)
        on_task_seen(queue_source, now);
}

void poller::on_delivery(const origin& delivery_origin, time_point now) {
    source& queue_source = sources_[delivery_origin.queue];
    idle_pause_.reset();
    if (delivery_origin.consumer) { // more tasks may follow this delivery
        queue_source.delivery_due_at = {};
        if (queue_source.is_polled())
            counts_expire_at_ = idle_poll_at_ = now;
        return;
    }
    on_task_seen(queue_source, now);
    idle_poll_at_ = now + idle_pause_min;
    queue_source.fetch.tasks_left = saturating_sub(queue_source.fetch.tasks_left, 1);
    if (queue_source.fetch.is_awaited(now))
        queue_source.fetch.overdue_at = now + patience;
}

void poller::on_settling(const origin& delivery_origin, time_point now) {
    source& queue_source = sources_[delivery_origin.queue];
    if (delivery_origin.consumer && needs_turns(options_, queue_source.access))
        queue_source.delivery_due_at = now + delivery_wait;
}

time_point poller::on_polled(std::size_t queue, const std::optional<queue_counts>& counts,
                             time_point now) {
    source& queue_source = sources_[queue];
    assert(queue_source.poll.is_in_flight());
    const time_point sent_at = std::exchange(queue_source.poll, {}).sent_at;
    const auto round_trip = now - sent_at;
    queue_source.is_slow = round_trip > slow_answer;
    const auto lifetime =
        std::clamp<time_point::duration>(4 * round_trip, count_lifetime, 4 * slow_answer);
    if (sent_at <= polled_at_) // a poll of this queue alone leaves the other counts stale
        counts_expire_at_ = std::max(counts_expire_at_, now + lifetime);
    set_ready(queue_source, counts ? counts->ready : 0, now);
    if (counts && !may_lack_leader(*counts)) {
        queue_source.leader_seen_at = sent_at;
        postpone(queue_source.probe_at, options_.polling.probe, now);
    }
    return sent_at;
}

time_point poller::on_fetched(const action::fetch& fetch_action, std::optional<std::uint32_t> ready,
                              time_point now) {
    source& queue_source = sources_[fetch_action.queue];
    const request answered =
        std::exchange(fetch_action.is_probe ? queue_source.probe : queue_source.fetch, {});
    assert(answered.is_in_flight() && answered.tasks_left <= fetch_action.count);
    postpone(queue_source.probe_at, options_.polling.probe, now);
    if (!fetch_action.is_probe)
        queue_source.waited_at = std::min(queue_source.waited_at, now);
    if (fetch_action.is_probe && ready)
        queue_source.leader_seen_at = now;
    else if (fetch_action.is_probe || !queue_source.is_pulling)
        postpone(queue_source.federation_at, options_.polling.federation, now);
    if (ready)
        set_ready(queue_source, *ready, now);
    else if (!fetch_action.is_probe && answered.tasks_left > 0) // a poll may have overtaken a probe
        set_ready(queue_source, 0, now);
    else if (!fetch_action.is_probe)
        set_ready(queue_source, saturating_sub(queue_source.ready.value_or(0), fetch_action.count),
                  now);
    const bool is_estimate = fetch_action.uses_consumer && answered.tasks_left == 0;
    // After a fetch through a temporary consumer, the ready count is only an estimate. Poll again
    // before serving a lower queue with --strict, and before fetching the half of the tasks that
    // send_fetch() has left for other workers. If other workers have taken those tasks, the next
    // temporary consumer would keep its batch waiting for new tasks.
    const bool needs_count =
        options_.is_strict || (options_.batch_size > 1 && fetch_action.count > 1);
    if (needs_count && is_estimate && queue_source.ready < options_.batch_size)
        queue_source.ready.reset();
    if (fetch_action.count > 1 && answered.tasks_left == fetch_action.count)
        queue_source.bulk_allowed_at = now + bulk_pause;
    return answered.sent_at;
}

// --- planning

void poller::plan(const capacity& room, time_point now) {
    account(room, now);
    std::uint64_t reserved = 0;
    std::uint64_t task_limit = room.task_limit;
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        const queue_capacity& queue_room = room.queues[queue];
        source& queue_source = sources_[queue];
        for (const request* each : {&queue_source.poll, &queue_source.fetch, &queue_source.probe})
            if (each->is_awaited(now))
                actions_.wake_at(each->overdue_at);
        if (consumers_.is_listening(queue))
            set_ready(queue_source, 0, now);
        if (consumers_.is_listening(queue) || queue_room.needs_turn)
            postpone(queue_source.probe_at, options_.polling.probe, now);
        // Tasks that were taken for a slot keep that slot, unless their queue's breaker has opened
        // since.
        const std::uint64_t taken =
            (queue_room.needs_turn ? 0 : queue_room.held) + incoming(queue, now);
        const std::uint64_t runs =
            std::min(batches_for(taken, queue_room.batch_size), queue_room.run_limit);
        slots_[queue] = {.occupied = running_[queue] + runs};
        queue_source.reserved = runs;
        queue_source.gap = saturating_sub(runs * queue_room.batch_size, taken);
        reserved += runs;
        task_limit = saturating_sub(task_limit, std::min(taken, runs * queue_room.batch_size));
    }
    if (room.is_draining)
        return;
    std::uint64_t free_count = task_limit == 0 ? 0 : saturating_sub(room.run_limit, reserved);
    const auto has_gap = [](const source& each) { return each.gap > 0; };
    const bool may_fill =
        task_limit > 0 && reserved <= room.run_limit && std::ranges::any_of(sources_, has_gap);
    if (free_count == 0 && !may_fill) {
        const auto pause = room.awaits_backlog ? options_.polling.idle : options_.polling.busy;
        if (options_.fetches_on_demand() && actions_.is_due(polled_at_ + pause, now)) {
            poll_all(now);
            actions_.wake_at(now + pause);
        }
        return;
    }
    const bool has_demand = measure_demand(room, task_limit, now);
    refresh_counts(has_demand, now);
    if (awaits_poll(now))
        return;
    const std::uint64_t probe_count = send_probes(room, std::min(free_count, task_limit), now);
    free_count -= probe_count;
    if (free_count > 0)
        selector_.select(slots_, free_count);
    send_fetches(room, task_limit - probe_count, now);
    if (!has_demand && !is_fetching(now) && (!options_.is_strict || now < counts_expire_at_))
        serve_federation(room, std::min(free_count, task_limit), now);
}

bool poller::fetch_without_room(std::size_t queue, time_point now) {
    const source& queue_source = sources_[queue];
    if (std::holds_alternative<std::monostate>(queue_source.access) ||
        is_single_active(queue_source.access) || consumers_.is_listening(queue) ||
        queue_source.fetch.is_in_flight() || queue_source.probe.is_in_flight())
        return false;
    if (actions_.is_due(queue_source.polled_at + patience, now)) {
        poll_all(now); // the counts of all queues expire together
        poll(queue, now);
    }
    if (queue_source.poll.is_in_flight() || queue_source.ready.value_or(0) == 0)
        return false;
    send_fetch(queue, 1, now);
    return true;
}

/// Charges each queue for the slot time that it has used. Weights divide the scarce resource, so
/// slot time is not charged while a rate limit leaves slots idle.
void poller::account(const capacity& room, time_point now) {
    is_rate_bound_ = room.is_rate_bound;
    const std::chrono::duration<double> passed = now - std::exchange(planned_at_, now);
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        selector_.charge(queue, passed * static_cast<double>(running_[queue]));
        running_[queue] = is_rate_bound_ ? 0 : room.queues[queue].running;
    }
}

bool poller::may_poll(std::size_t queue) const {
    return sources_[queue].is_polled() && !consumers_.is_listening(queue);
}

/// Finds out how many further slots each queue could use. Returns true if a task is to start.
bool poller::measure_demand(const capacity& room, std::uint64_t task_limit, time_point now) {
    bool has_demand = false;
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        const queue_capacity& queue_room = room.queues[queue];
        source& queue_source = sources_[queue];
        const std::uint64_t run_limit = queue_room.run_limit - queue_source.reserved;
        const std::uint64_t ready = fetchable(queue, now);
        const std::uint64_t offered = queue_room.needs_turn ? queue_room.held : 0;
        const std::uint64_t first_batch =
            queue_source.gap > 0 ? queue_source.gap : queue_room.batch_size;

        // Only full batches count until the oldest task has waited long enough.
        const bool is_due = is_batch_due(room, queue, now);
        std::uint64_t usable = std::min(ready + offered, task_limit);
        if (!is_due && usable < task_limit)
            usable =
                usable < first_batch ? 0 : usable - (usable - first_batch) % queue_room.batch_size;

        const bool awaits_delivery = !actions_.is_due(queue_source.delivery_due_at, now);
        const std::uint64_t wanted =
            batches_for(saturating_sub(usable, queue_source.gap), queue_room.batch_size);
        slots_[queue].wanted =
            std::min(std::max<std::uint64_t>(wanted, awaits_delivery ? 1 : 0), run_limit);
        queue_source.takeable = saturating_sub(usable, offered);
        has_demand |= slots_[queue].wanted > 0 || (queue_source.gap > 0 && (is_due || usable > 0));
    }
    return has_demand;
}

void poller::refresh_counts(bool has_demand, time_point now) {
    if (awaits_poll(now))
        return;
    if (has_demand ? now >= counts_expire_at_ : now >= idle_poll_at_) {
        poll_all(now);
        idle_poll_at_ = now + idle_pause_.next();
    }
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        if (may_poll(queue) && !sources_[queue].ready)
            poll(queue, now);
        if (may_poll(queue) && !has_demand)
            actions_.wake_at(idle_poll_at_);
    }
}

void poller::poll_all(time_point now) {
    polled_at_ = now;
    for (std::size_t queue = 0; queue < sources_.size(); ++queue)
        if (may_poll(queue))
            poll(queue, now);
}

void poller::poll(std::size_t queue, time_point now) {
    source& queue_source = sources_[queue];
    if (queue_source.poll.is_in_flight() || queue_source.fetch.is_in_flight())
        return;
    queue_source.polled_at = now;
    send(queue_source.poll, 0, now);
    actions_.push(action::poll{queue});
}

bool poller::awaits_poll(time_point now) const {
    return std::ranges::any_of(
        sources_, [now](const source& each) { return each.poll.is_awaited(now) && !each.is_slow; });
}

void poller::send_fetches(const capacity& room, std::uint64_t task_limit, time_point now) {
    // With --strict, lower queues must not overtake a task that a higher queue is about to deliver.
    bool awaits_higher_task = false;
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        if (awaits_higher_task) {
            slots_[queue].granted = 0;
            continue;
        }
        const queue_capacity& queue_room = room.queues[queue];
        const source& queue_source = sources_[queue];
        const std::uint64_t granted =
            queue_source.gap + slots_[queue].granted * queue_room.batch_size;
        const std::uint64_t space =
            saturating_sub(granted, queue_room.needs_turn ? queue_room.held : 0);
        task_limit = saturating_sub(task_limit, granted - space);
        const std::uint64_t wanted = std::min({space, queue_source.takeable, task_limit});
        task_limit -= wanted;
        // No fetch is sent during a probe: the probe's task would be mistaken for a fetched task,
        // and would release the slot that is reserved for the fetch.
        const bool is_asking = queue_source.fetch.is_in_flight() ||
                               queue_source.poll.is_in_flight() ||
                               queue_source.probe.is_awaited(now);
        if (wanted > 0 && !is_asking)
            send_fetch(queue, wanted, now);
        const bool expects_task = queue_source.fetch.is_awaited(now) ||
                                  (queue_source.probe.is_awaited(now) && queue_source.ready > 0U);
        awaits_higher_task = options_.is_strict && (wanted > 0 || expects_task);
    }
}

/// A temporary consumer must fill its prefetch, or it cannot be cancelled safely. So a bulk fetch
/// leaves half of the ready tasks for other workers that have seen the same ready count.
void poller::send_fetch(std::size_t queue, std::uint64_t wanted, time_point now) {
    source& queue_source = sources_[queue];
    const std::uint64_t bulk =
        std::min({wanted, queue_source.ready.value_or(0) / 2, consumer_prefetch_max});
    const bool extends_timeout = has_unlimited_timeout_ && queue_source.uses.timeout;
    const bool is_bulk = queue_source.uses.bulk && bulk >= (extends_timeout ? 2 : bulk_size_min) &&
                         now >= queue_source.bulk_allowed_at;
    send(queue_source.fetch, is_bulk ? bulk : 1, now);
    actions_.push(action::fetch{.queue = queue,
                                .count = queue_source.fetch.tasks_left,
                                .uses_consumer = is_bulk || extends_timeout});
}

void poller::send(request& new_request, std::uint64_t task_count, time_point now) {
    assert(!new_request.is_in_flight());
    new_request = {now, now + patience, task_count};
    actions_.wake_at(new_request.overdue_at);
}

// --- questions

std::uint64_t poller::incoming(std::size_t queue, time_point now) const {
    const source& queue_source = sources_[queue];
    return (queue_source.fetch.is_awaited(now) ? queue_source.fetch.tasks_left : 0) +
           (queue_source.probe.is_awaited(now) ? queue_source.probe.tasks_left : 0);
}

std::uint64_t poller::fetchable(std::size_t queue, time_point now) const {
    const source& queue_source = sources_[queue];
    return may_poll(queue) && !queue_source.is_overdue(now)
               ? saturating_sub(queue_source.ready.value_or(0), queue_source.fetch.tasks_left)
               : 0;
}

std::uint64_t poller::backlog(std::size_t queue, time_point now) const {
    const source& queue_source = sources_[queue];
    const bool probes = queue_source.ready == 0U && !queue_source.probe.is_in_flight() &&
                        now >= queue_source.probe_at;
    return probes && may_poll(queue) && !queue_source.is_overdue(now) ? 1 : fetchable(queue, now);
}

bool poller::is_batch_due(const capacity& room, std::size_t queue, time_point now) const {
    const time_point ready_due_at =
        fetchable(queue, now) > 0 ? sources_[queue].ready_since + room.batch_wait : never;
    return actions_.is_due(std::min(room.queues[queue].batch_due_at, ready_due_at), now);
}

bool poller::is_filling(std::size_t queue, time_point now) const {
    const source& queue_source = sources_[queue];
    return queue_source.fetch.is_awaited(now) || queue_source.poll.is_awaited(now) ||
           queue_source.probe.is_awaited(now) || (queue_source.is_polled() && awaits_poll(now));
}

bool poller::is_fetching(time_point now) const {
    return std::ranges::any_of(sources_, [now](const source& each) {
        return each.fetch.is_awaited(now) || each.probe.is_awaited(now);
    });
}

bool poller::expects_tasks(std::size_t queue) const {
    return may_poll(queue) && sources_[queue].ready != 0U;
}

} // namespace taskwire::tools::scheduling

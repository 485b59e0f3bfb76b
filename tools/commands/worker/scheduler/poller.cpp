#include <commands/worker/scheduler/poller.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// After a bulk fetch that brought nothing: the queue may have a single active consumer.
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
    source& of = sources_[queue];
    of.access = access;
    of.uses = choose_consumer_uses(options_, access, traits);
    of.ready.reset();
    of.probe_at = of.is_polled() && consumers_of(access).count == 0
                      ? next_probe_at(now, options_.polling.probe)
                      : never;
    // The first try comes early, for a worker with --exit-when-idle.
    of.federation_at = of.uses.federation ? now + options_.polling.federation / 5 : never;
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
    // The slot must not pass over a newer task.
    if (options_.is_strict && sources_.front().ready == 0U)
        counts_expire_at_ = now;
    if (run_time < queue_selector::run_time_min && !is_rate_bound_)
        selector_.charge(queue, queue_selector::run_time_min - run_time);
}

// --- answers

void poller::set_ready(source& of, std::uint64_t ready, time_point now) const {
    of.ready = ready;
    of.ready_since = ready == 0 ? never : std::min(of.ready_since, now);
    if (ready > 0)
        on_task_seen(of, now);
}

void poller::on_delivery(const origin& from, time_point now) {
    source& of = sources_[from.queue];
    idle_pause_.reset();
    if (from.consumer) { // more tasks may be right behind it
        of.delivery_due_at = {};
        if (of.is_polled())
            counts_expire_at_ = idle_poll_at_ = now;
        return;
    }
    on_task_seen(of, now);
    idle_poll_at_ = now + idle_pause_min;
    of.fetch.tasks_left = saturating_sub(of.fetch.tasks_left, 1);
    if (of.fetch.is_awaited(now))
        of.fetch.overdue_at = now + patience;
}

void poller::on_settling(const origin& from, time_point now) {
    source& of = sources_[from.queue];
    if (from.consumer && needs_turns(options_, of.access))
        of.delivery_due_at = now + delivery_wait;
}

time_point poller::on_polled(std::size_t queue, const std::optional<queue_counts>& counts,
                             time_point now) {
    source& of = sources_[queue];
    assert(of.poll.is_in_flight());
    const time_point sent_at = std::exchange(of.poll, {}).sent_at;
    const auto round_trip = now - sent_at;
    of.is_slow = round_trip > slow_answer;
    const auto lifetime =
        std::clamp<time_point::duration>(4 * round_trip, count_lifetime, 4 * slow_answer);
    if (sent_at <= polled_at_) // a poll of this queue alone does not refresh the others
        counts_expire_at_ = std::max(counts_expire_at_, now + lifetime);
    set_ready(of, counts ? counts->ready : 0, now);
    if (counts && !may_lack_leader(*counts)) {
        of.leader_seen_at = sent_at;
        postpone(of.probe_at, options_.polling.probe, now);
    }
    return sent_at;
}

time_point poller::on_fetched(const action::fetch& asked, std::optional<std::uint32_t> ready,
                              time_point now) {
    source& of = sources_[asked.queue];
    const request answered = std::exchange(asked.is_probe ? of.probe : of.fetch, {});
    assert(answered.is_in_flight() && answered.tasks_left <= asked.count);
    postpone(of.probe_at, options_.polling.probe, now);
    if (!asked.is_probe)
        of.waited_at = std::min(of.waited_at, now);
    if (asked.is_probe && ready)
        of.leader_seen_at = now;
    else if (asked.is_probe || !of.is_pulling)
        postpone(of.federation_at, options_.polling.federation, now);
    if (ready)
        set_ready(of, *ready, now);
    else if (!asked.is_probe && answered.tasks_left > 0) // a poll may have overtaken a probe
        set_ready(of, 0, now);
    else if (!asked.is_probe)
        set_ready(of, saturating_sub(of.ready.value_or(0), asked.count), now);
    const bool is_estimate = asked.uses_consumer && answered.tasks_left == 0;
    // Poll before serving a lower queue, and before fetching the half that was left for others:
    // a consumer that comes too late keeps its batch waiting for new tasks.
    const bool needs_count = options_.is_strict || (options_.batch_size > 1 && asked.count > 1);
    if (needs_count && is_estimate && of.ready < options_.batch_size)
        of.ready.reset();
    if (asked.count > 1 && answered.tasks_left == asked.count)
        of.bulk_allowed_at = now + bulk_pause;
    return answered.sent_at;
}

// --- planning

void poller::plan(const capacity& room, time_point now) {
    account(room, now);
    std::uint64_t reserved = 0;
    std::uint64_t task_limit = room.task_limit;
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        const queue_capacity& own = room.queues[queue];
        source& of = sources_[queue];
        for (const request* each : {&of.poll, &of.fetch, &of.probe})
            if (each->is_awaited(now))
                actions_.wake_at(each->overdue_at);
        if (consumers_.is_listening(queue))
            set_ready(of, 0, now);
        if (consumers_.is_listening(queue) || own.needs_turn)
            postpone(of.probe_at, options_.polling.probe, now);
        // Tasks that were taken for a slot keep it, unless their breaker has opened since.
        const std::uint64_t taken = (own.needs_turn ? 0 : own.held) + incoming(queue, now);
        const std::uint64_t runs = std::min(batches_for(taken, own.batch_size), own.run_limit);
        slots_[queue] = {.occupied = running_[queue] + runs};
        of.reserved = runs;
        of.gap = saturating_sub(runs * own.batch_size, taken);
        reserved += runs;
        task_limit = saturating_sub(task_limit, std::min(taken, runs * own.batch_size));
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
    const source& of = sources_[queue];
    if (std::holds_alternative<std::monostate>(of.access) || is_single_active(of.access) ||
        consumers_.is_listening(queue) || of.fetch.is_in_flight() || of.probe.is_in_flight())
        return false;
    if (actions_.is_due(of.polled_at + patience, now)) {
        poll_all(now); // the counts of all queues expire together
        poll(queue, now);
    }
    if (of.poll.is_in_flight() || of.ready.value_or(0) == 0)
        return false;
    send_fetch(queue, 1, now);
    return true;
}

/// Weights divide what is scarce. So while a rate leaves slots idle, slot time is free.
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
        const queue_capacity& own = room.queues[queue];
        source& of = sources_[queue];
        const std::uint64_t run_limit = own.run_limit - of.reserved;
        const std::uint64_t ready = fetchable(queue, now);
        const std::uint64_t offered = own.needs_turn ? own.held : 0;
        const std::uint64_t first_batch = of.gap > 0 ? of.gap : own.batch_size;

        // Only full batches count until the oldest task has waited long enough.
        const bool is_due = is_batch_due(room, queue, now);
        std::uint64_t usable = std::min(ready + offered, task_limit);
        if (!is_due && usable < task_limit)
            usable = usable < first_batch ? 0 : usable - (usable - first_batch) % own.batch_size;

        const bool awaits_delivery = !actions_.is_due(of.delivery_due_at, now);
        const std::uint64_t wanted = batches_for(saturating_sub(usable, of.gap), own.batch_size);
        slots_[queue].wanted =
            std::min(std::max<std::uint64_t>(wanted, awaits_delivery ? 1 : 0), run_limit);
        of.takeable = saturating_sub(usable, offered);
        has_demand |= slots_[queue].wanted > 0 || (of.gap > 0 && (is_due || usable > 0));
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
    source& of = sources_[queue];
    if (of.poll.is_in_flight() || of.fetch.is_in_flight())
        return;
    of.polled_at = now;
    send(of.poll, 0, now);
    actions_.push(action::poll{queue});
}

bool poller::awaits_poll(time_point now) const {
    return std::ranges::any_of(
        sources_, [now](const source& each) { return each.poll.is_awaited(now) && !each.is_slow; });
}

void poller::send_fetches(const capacity& room, std::uint64_t task_limit, time_point now) {
    bool awaits_higher_task = false; // with --strict, tasks of lower queues must not overtake it
    for (std::size_t queue = 0; queue < sources_.size(); ++queue) {
        if (awaits_higher_task) {
            slots_[queue].granted = 0;
            continue;
        }
        const queue_capacity& own = room.queues[queue];
        const source& of = sources_[queue];
        const std::uint64_t granted = of.gap + slots_[queue].granted * own.batch_size;
        const std::uint64_t space = saturating_sub(granted, own.needs_turn ? own.held : 0);
        task_limit = saturating_sub(task_limit, granted - space);
        const std::uint64_t wanted = std::min({space, of.takeable, task_limit});
        task_limit -= wanted;
        // A probe's task would be taken for this fetch's, and release the slot reserved for it.
        const bool is_asking =
            of.fetch.is_in_flight() || of.poll.is_in_flight() || of.probe.is_awaited(now);
        if (wanted > 0 && !is_asking)
            send_fetch(queue, wanted, now);
        const bool expects_task =
            of.fetch.is_awaited(now) || (of.probe.is_awaited(now) && of.ready > 0U);
        awaits_higher_task = options_.is_strict && (wanted > 0 || expects_task);
    }
}

/// A temporary consumer must fill its prefetch, or it cannot be cancelled safely. So it leaves half
/// of the tasks for other workers that have seen the same count.
void poller::send_fetch(std::size_t queue, std::uint64_t wanted, time_point now) {
    source& of = sources_[queue];
    const std::uint64_t bulk = std::min(wanted, of.ready.value_or(0) / 2);
    const bool extends_timeout = has_unlimited_timeout_ && of.uses.timeout;
    const bool is_bulk =
        of.uses.bulk && bulk >= (extends_timeout ? 2 : bulk_size_min) && now >= of.bulk_allowed_at;
    send(of.fetch, is_bulk ? bulk : 1, now);
    actions_.push(action::fetch{
        .queue = queue, .count = of.fetch.tasks_left, .uses_consumer = is_bulk || extends_timeout});
}

void poller::send(request& which, std::uint64_t task_count, time_point now) {
    assert(!which.is_in_flight());
    which = {now, now + patience, task_count};
    actions_.wake_at(which.overdue_at);
}

// --- questions

std::uint64_t poller::incoming(std::size_t queue, time_point now) const {
    const source& of = sources_[queue];
    return (of.fetch.is_awaited(now) ? of.fetch.tasks_left : 0) +
           (of.probe.is_awaited(now) ? of.probe.tasks_left : 0);
}

std::uint64_t poller::fetchable(std::size_t queue, time_point now) const {
    const source& of = sources_[queue];
    return may_poll(queue) && !of.is_overdue(now)
               ? saturating_sub(of.ready.value_or(0), of.fetch.tasks_left)
               : 0;
}

std::uint64_t poller::backlog(std::size_t queue, time_point now) const {
    const source& of = sources_[queue];
    const bool probes = of.ready == 0U && !of.probe.is_in_flight() && now >= of.probe_at;
    return probes && may_poll(queue) && !of.is_overdue(now) ? 1 : fetchable(queue, now);
}

bool poller::is_batch_due(const capacity& room, std::size_t queue, time_point now) const {
    const time_point ready_due_at =
        fetchable(queue, now) > 0 ? sources_[queue].ready_since + room.batch_wait : never;
    return actions_.is_due(std::min(room.queues[queue].batch_due_at, ready_due_at), now);
}

bool poller::is_filling(std::size_t queue, time_point now) const {
    const source& of = sources_[queue];
    return of.fetch.is_awaited(now) || of.poll.is_awaited(now) || of.probe.is_awaited(now) ||
           (of.is_polled() && awaits_poll(now));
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

// The scheduler, from the waiting state to a run.
#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace taskwire::tools::scheduling {

/// Starts waiting tasks, and returns true if any task has started. `has_planned` is false until
/// this update() has called poller::plan(). While `has_planned` is false, partial batches keep
/// waiting, as do tasks that must compete for a slot; see needs_turn().
bool scheduler::dispatch(bool has_planned) {
    bool has_started = false;
    while (task* const next = next_to_start(has_planned)) {
        start(*next);
        has_started = true;
    }
    return has_started;
}

/// Returns the oldest task that may start. With --strict, the first queue that has such a task
/// wins.
task* scheduler::next_to_start(bool has_planned) {
    if (!has_free_slot())
        return nullptr;
    if (task* const suspect = find_suspect()) {
        const bool is_alone = !has_tasks_in_progress() && !is_handing_back() && has_planned &&
                              consumers_.is_quiet(room_) && !poller_.is_fetching(now_);
        return is_alone && may_start(*suspect, true) ? suspect : nullptr;
    }
    task* best = nullptr;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        if (queues_[queue].waiting.empty())
            continue;
        task& first = tasks_.at(queues_[queue].waiting.front());
        const bool is_better =
            best == nullptr || (!options_.is_strict && first.number < best->number);
        const bool has_turn = !needs_turn(queue) || (has_planned && poller_.has_turn(queue));
        if (is_better && has_turn && may_start(first, has_planned))
            best = &first;
    }
    return best;
}

bool scheduler::may_start(const task& first, bool has_planned) {
    const std::size_t queue = first.queue();
    const queue_state& queue_entry = queues_[queue];
    if (is_surplus(first) || queue_entry.failures.run_limit(slots_.busy_count(queue), now_) == 0)
        return false;
    if (!first.is_counted && queue_entry.awaits_pause_check)
        return false;
    // Wait until the broker has received the settlements of earlier tasks. If this task crashes the
    // worker again, the task must be among the first that the broker redelivers, or the crash may
    // not be counted; see crash_evidence.
    if (options_.prefetches() && first.may_have_crashed() &&
        (!acks_.request_receipts() || is_handing_back()))
        return false;
    const bool is_partial =
        may_share_run(first) && !drain_.is_on && queue_entry.waiting.size() < batch_size(queue);
    if (is_partial && poller_.incoming(queue, now_) > 0) // the incoming tasks need this slot
        return false;
    const bool may_grow = is_partial && queue_entry.waiting.size() < task_limit();
    if (may_grow && (!has_planned || poller_.is_filling(queue, now_) ||
                     !actions_.is_due(batch_due_at(first), now_)))
        return false;
    return actions_.is_due(rate_.next_at(), now_) && shared_.may_start(now_);
}

void scheduler::start(task& first) {
    const std::size_t queue = first.queue();
    if (first.crashes.must_be_noted && first.facts.marks.needs_copy)
        return hand_back(first, {});
    if (first.crashes.must_be_noted) {
        // The crash count must outlive this worker, so it is written into a copy, and the task runs
        // when that copy is delivered. If the broker refuses the copy, the original is redelivered
        // and runs with the count that is recorded here.
        actions_.push(task_event{.kind = event_kind::runs_lost,
                                 .task_id = first.facts.identity.id,
                                 .count = first.crashes.count,
                                 .queue = queue});
        history_.record_crashes(first.facts.identity, first.crashes.count);
        return hand_back(first, std::chrono::milliseconds{0});
    }
    std::vector<delivery_number> batch = batch_behind(first);
    const std::size_t size = batch.size() + 1;
    const std::size_t slot = slots_.take(queue, size);
    started_count_ += first.is_counted ? 0 : size;
    expects_suspects_ = suspects_.contains(first.number);
    rate_.reserve(size);
    shared_.reserve(now_);
    slots_[slot].is_starting = true;
    poller_.on_start(queue, options_.start_interval() * size);
    const bool is_worn_out = options_.retries.is_worn_out(first.crashes.count);
    if (!options_.awaits_run_starts || is_worn_out)
        count_start(slot);
    if (is_worn_out) {
        first.is_counted = true;
        enter(first, state::running{slot});
        fail(first, {.status = run_status::failed,
                     .error = "crash: " + std::to_string(first.crashes.count) +
                              " runs ended without a result"});
    } else {
        run(slot, first, std::move(batch));
    }
    if (is_count_reached())
        begin_drain(false);
}

void scheduler::on_run_started(std::size_t slot, time_point now) {
    now_ = now;
    count_start(slot);
    update();
}

void scheduler::count_start(std::size_t slot) {
    if (!std::exchange(slots_[slot].is_starting, false))
        return;
    rate_.on_start(slots_[slot].task_count, now_);
    shared_.on_start(now_);
}

void scheduler::run(std::size_t slot, task& first, std::vector<delivery_number> batch) {
    queues_[first.queue()].failures.on_start(slots_.busy_count(first.queue()), now_);
    std::vector<delivery_number>& members = slots_[slot].run;
    members.assign(1, first.number);
    members.insert(members.end(), batch.begin(), batch.end());
    slots_[slot].is_terminated = false;
    for (const delivery_number number : members) {
        task& each = number == first.number ? first : tasks_.at(number);
        each.is_counted = true;
        each.started_at = now_;
        enter(each, state::running{slot});
    }
    actions_.push(action::run{slot, first.number, std::move(batch), first.crashes.count,
                              first.facts.is_again});
}

// --- batches

/// A task that has or may have failed before runs alone, because it could fail a whole batch.
bool scheduler::may_share_run(const task& held_task) const {
    const task_facts& facts = held_task.facts;
    return batch_size(held_task.queue()) > 1 && facts.fits_batch && !facts.is_again &&
           facts.identity.attempt == 1 && held_task.crashes.count == 0;
}

std::vector<delivery_number> scheduler::batch_behind(const task& first) const {
    std::vector<delivery_number> result;
    if (!may_share_run(first))
        return result;
    const std::uint64_t size_max = std::min(batch_size(first.queue()), task_limit());
    for (const delivery_number each : queues_[first.queue()].waiting) {
        if (result.size() + 1 == size_max)
            break;
        if (each != first.number && may_share_run(tasks_.at(each)))
            result.push_back(each);
    }
    return result;
}

std::uint64_t scheduler::batch_size(std::size_t queue) const {
    return expects_suspects_ || is_breaker_open(queue) ? 1 : options_.batch_size;
}

/// A task that was fetched from a queue without a consumer is due at once, because it has already
/// waited for its batch in the broker.
time_point scheduler::batch_due_at(const task& first) const {
    const time_point since = std::get<state::waiting>(first.state).since;
    const bool is_fetched = !first.claim || !first.claim->from.consumer;
    const bool has_waited =
        (is_fetched && consumers_of(queues_[first.queue()].access).count == 0) ||
        !may_share_run(first);
    if (has_waited)
        return since;
    return std::min(since + room_.batch_wait, queues_[first.queue()].splits.due_at(since));
}

std::uint64_t scheduler::task_limit() const {
    return options_.task_count_max ? saturating_sub(*options_.task_count_max, started_count_)
                                   : unlimited;
}

/// True if the queue's first waiting task must win a slot against the other queues; see
/// needs_turns(). A task needs no turn if it was fetched, or if it has started before and was then
/// redelivered.
bool scheduler::needs_turn(std::size_t queue) const {
    const queue_state& queue_entry = queues_[queue];
    if (queue_entry.waiting.empty() || !needs_turns(options_, queue_entry.access) || drain_.is_on ||
        !is_connected_)
        return false;
    const std::optional<claim>& task_claim = tasks_.at(queue_entry.waiting.front()).claim;
    return task_claim && task_claim->from.consumer &&
           task_claim->delivery == queue_entry.waiting.front() &&
           (!std::holds_alternative<fetching>(queue_entry.access) ||
            queue_entry.waiting.size() + queue_entry.delayed_count == 1);
}

// --- tasks that cannot stay

/// Returns the running suspect, or else the first waiting suspect; see `suspects_`. A running
/// suspect that has lost its claim does not count, because the consumers must stay to receive its
/// redelivery.
task* scheduler::find_suspect() {
    task* waiting = nullptr;
    for (const delivery_number number : suspects_) {
        task& each = tasks_.at(number);
        if (each.slot() && each.is_held_by_broker())
            return &each;
        if (waiting == nullptr && each.is<state::waiting>() && !is_paused(each.queue()))
            waiting = &each;
    }
    return waiting;
}

/// True if a pause or the drain does not let this waiting task start. The tasks of a failed batch
/// already count as started, so they still run during a pause, and during a drain that only
/// --max-tasks has caused.
bool scheduler::is_surplus(const task& held_task) const {
    if (is_paused(held_task.queue()) && !held_task.is_counted)
        return true;
    if (!drain_.is_on)
        return false;
    const bool is_halted_here = is_breaker_open(held_task.queue());
    if (!held_task.is_counted)
        return drain_.returns_held_tasks || is_halted_here;
    const bool may_stay = !is_halted_here && (!drain_.returns_held_tasks || is_count_reached());
    return drain_.stopped_at || drain_.is_aborted || (!may_stay && held_task.is_held_by_broker());
}

/// Hands back the tasks that may not start because of a drain or a pause, and the tasks that would
/// be redelivered if a suspect crashed the worker.
void scheduler::hand_back_surplus() {
    const task* const suspect = find_suspect();
    // A suspect, a task with one crash left, must run alone. With a prefetch, the other tasks are
    // handed back only while nothing runs: a crash between publishing their copies and
    // acknowledging the originals would duplicate them all.
    const bool clears_way = suspect != nullptr && consumers_.is_quiet(room_) &&
                            (!options_.prefetches() || slots_.busy_count() == 0);
    if ((!drain_.is_on && !clears_way && !is_any_paused()) || awaits_quiet())
        return;
    const auto must_go = [&](const task& each) {
        const bool is_leftover = drain_.is_on && each.is<state::delayed>();
        if (!each.is<state::waiting>() && !is_leftover)
            return false;
        const bool would_return = each.claim && each.claim->from.consumer &&
                                  consumers_.must_stay(*each.claim->from.consumer, room_);
        return !would_return && (is_leftover || is_surplus(each) ||
                                 (clears_way && &each != suspect && each.is_held_by_broker()));
    };
    const std::vector<delivery_number> surplus = find(must_go);
    for (const delivery_number each : surplus)
        give_up(tasks_.at(each));
    if (!surplus.empty())
        measure_room();
}

} // namespace taskwire::tools::scheduling

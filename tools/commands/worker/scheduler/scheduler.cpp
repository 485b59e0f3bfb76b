#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// The longest wait in awaits_quiet(), so that a broker that is slow to cancel a consumer does not
/// hold up a stop.
constexpr std::chrono::seconds quiet_time_max{2};

} // namespace

scheduler::scheduler(const scheduler_options& options)
    : options_(options),
      slots_(options.slot_count, options.queue_count(), options.awaits_run_starts),
      rate_(options.rate),
      shared_(options, actions_),
      consumers_(options_, actions_),
      poller_(options_, consumers_, actions_),
      outbox_(options, actions_),
      leases_(options.lease_time, actions_),
      acks_(options, actions_),
      history_(options, consumers_.size()),
      queues_(options.queue_count(),
              {breaker(options.breaker_threshold), split_batch_detector(options)}),
      room_{.batch_wait = options.batch_wait,
            .queues = std::vector<queue_capacity>(options.queue_count())} {}

/// Decides the next actions after each input. The order matters: a consumer is cancelled before an
/// acknowledgement gives it new credit, and a partial batch starts only if the poller cannot add a
/// task to the batch.
void scheduler::update() {
    if (!options_.shared_limits.empty())
        measure_room(); // frees the permits of runs that have ended
    dispatch(false);
    do {
        measure_room();
        hand_back_surplus();
        // A classic queue of RabbitMQ 3.10 crashes if it has a backlog and gets a message right
        // after its single active consumer is cancelled. So tasks are handed back before the
        // cancel.
        if (!drain_.is_on || returning_count_ == 0 || !consumers_.may_hand_over()) {
            consumers_.plan(room_, is_connected_);
            if (!awaits_quiet() && (drain_.is_on || !acks_.is_gathering(now_)))
                send_settlements();
        }
        if (is_connected_)
            poller_.plan(room_, now_);
    } while (dispatch(true));
    if (!has_backlog() || !outbox_.is_gathering(now_))
        outbox_.flush();
    if (is_connected_)
        fetch_redeliveries();
    assert(unconfirmed_.stalled_count <= unconfirmed_.count);
    assert(returning_count_ + unconfirmed_.count + slots_.busy_count() <= tasks_.size());
}

/// A consumer with credit can be cancelled safely only once its deliveries have stopped. Returns
/// true while the scheduler waits for that moment, for at most quiet_time_max. During the wait the
/// consumer gets no new credit and no task is handed back to its queue, even if the reason for the
/// cancel is gone.
bool scheduler::awaits_quiet() {
    const bool goes_on = quiet_due_at_ != never && consumers_.is_cancelling();
    if (!is_connected_ || (!consumers_.is_halting(room_) && !goes_on)) {
        quiet_due_at_ = never;
        return false;
    }
    quiet_due_at_ = std::min(quiet_due_at_, now_ + quiet_time_max);
    return !actions_.is_due(quiet_due_at_, now_);
}

/// True if prefetched tasks are waiting for a slot, so that more results will follow. Otherwise a
/// result leaves at once, because a caller may be waiting for it.
bool scheduler::has_backlog() const {
    const auto has_waiting = [](const queue_state& each) { return !each.waiting.empty(); };
    return !drain_.is_on && std::ranges::any_of(queues_, has_waiting);
}

void scheduler::send_settlements() {
    if (consumers_.on_settlements_sent())
        actions_.wake_at(now_);
    acks_.flush();
}

void scheduler::measure_room() {
    const bool has_suspect = find_suspect() != nullptr;
    const std::uint64_t size = options_.batch_size;
    const std::uint64_t run_max = expects_suspects_ ? 1 : options_.prefetch / size;
    const std::uint64_t free_count =
        drain_.is_on || has_suspect
            ? 0
            : saturating_sub(run_max, slots_.busy_count() + unconfirmed_.count);
    room_.run_limit = std::min(free_count, batches_for(rate_.count_soon(now_), size));
    if (room_.run_limit < free_count)
        actions_.wake_at(rate_.grows_at(now_));
    room_.task_limit = task_limit();
    room_.is_draining = drain_.is_on;
    room_.has_lease = has_leases() && !leases_.tasks().empty();
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        const queue_state& queue_entry = queues_[queue];
        const std::size_t running = slots_.busy_count(queue);
        const task* const first =
            queue_entry.waiting.empty() ? nullptr : &tasks_.at(queue_entry.waiting.front());
        room_.queues[queue] = {
            .running = running,
            .held = queue_entry.waiting.size() + queue_entry.delayed_count,
            .incoming = poller_.incoming(queue, now_),
            .run_limit = run_limit(queue),
            .batch_size = first == nullptr || may_share_run(*first) ? batch_size(queue) : 1,
            .batch_due_at = first == nullptr ? never : batch_due_at(*first),
            .needs_turn = needs_turn(queue),
            // A suspect does not halt the queue while tasks are being handed back, because a
            // handed-back copy could be in flight to the consumer during the cancel.
            .is_halted = drain_.is_on || queue_entry.is_paused || queue_entry.failures.is_open() ||
                         (has_suspect && !is_handing_back()),
            .is_paused = queue_entry.is_paused};
        if (queue_entry.failures.next_at() > now_)
            actions_.wake_at(queue_entry.failures.next_at());
    }
    shared_.limit_room(room_, poller_, is_connected_, now_);
    room_.is_rate_bound = options_.start_interval().count() > 0 &&
                          slots_.free_count() > std::max<std::uint64_t>(room_.run_limit, 1);
}

std::uint64_t scheduler::run_limit(std::size_t queue) const {
    const queue_state& queue_entry = queues_[queue];
    const std::size_t running = slots_.busy_count(queue);
    const std::uint64_t limit =
        queue_entry.is_paused ? 0 : queue_entry.failures.run_limit(running, now_);
    if (!is_prefetch_divided_ || !std::holds_alternative<fetching>(queue_entry.access))
        return limit;
    return std::min(limit,
                    saturating_sub(options_.prefetch_share(options_.weights[queue]), running));
}

// --- commands and answers that only change the room

void scheduler::open_queue(std::size_t queue, const queue_traits& traits, time_point now) {
    now_ = now;
    queues_[queue].access = choose_access(options_, queue, traits);
    is_prefetch_divided_ |= std::holds_alternative<standing_consumers>(queues_[queue].access);
    consumers_.set_access(queue, queues_[queue].access);
    poller_.set_access(queue, queues_[queue].access, traits, now);
    update();
}

void scheduler::close_queue(std::size_t queue, time_point now) {
    now_ = now;
    queues_[queue].access = {};
    consumers_.set_access(queue, {});
    poller_.set_access(queue, {}, {}, now);
    update();
}

void scheduler::set_paused(std::size_t queue, bool is_paused, time_point now) {
    now_ = now;
    queues_[queue].is_paused = is_paused;
    queues_[queue].awaits_pause_check = false;
    update();
}

void scheduler::await_pause_check(std::size_t queue, time_point now) {
    now_ = now;
    queues_[queue].awaits_pause_check = true;
}

void scheduler::lend_channel(bool is_lent, time_point now) {
    now_ = now;
    consumers_.lend_channel(is_lent);
    update();
}

std::size_t scheduler::channel_count() const {
    std::size_t result = 0;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        result += consumers_.usable_count(queue) +
                  (std::holds_alternative<fetching>(queues_[queue].access) ? 1 : 0);
    return result;
}

void scheduler::flush_batches(time_point now) {
    now_ = now;
    room_.batch_wait = {};
    update();
}

void scheduler::on_connected(timeout_rules timeouts, time_point now) {
    now_ = now;
    timeouts_ = timeouts;
    for (queue_state& each : queues_)
        each.search.start(now);
    is_connected_ = true;
    unacknowledged_.clear();
    history_.finished().on_reconnected(now);
    poller_.on_connected(timeouts.is_extendable, now);
    update();
}

void scheduler::on_unsubscribed(std::size_t consumer, time_point now) {
    now_ = now;
    consumers_.on_unsubscribed(consumer);
    update();
}

void scheduler::on_polled(std::size_t queue, const std::optional<queue_counts>& counts,
                          time_point now) {
    now_ = now;
    const time_point asked_at = poller_.on_polled(queue, counts, now);
    if (counts) {
        history_.on_answer(queue, asked_at);
        queues_[queue].splits.on_count(counts->ready, now);
    }
    update();
}

void scheduler::on_fetched(const action::fetch& request, std::optional<std::uint32_t> ready,
                           time_point now) {
    now_ = now;
    const time_point asked_at = poller_.on_fetched(request, ready, now);
    queues_[request.queue].search.set_fetching(false);
    if (ready && !request.is_probe) {
        history_.on_answer(request.queue, asked_at);
        queues_[request.queue].splits.on_count(*ready, now);
    }
    update();
}

// --- timers

void scheduler::on_deadline(time_point now) {
    now_ = now;
    actions_.clear_deadline();
    for (const outbox::result& each : outbox_.on_deadline(now))
        on_outbox_result(each);
    for (const delivery_number number :
         find([now](const task& each) { return next_timer(each).at <= now; })) {
        const auto found = tasks_.find(number); // an earlier timer may have changed the task
        const timer next = found != tasks_.end() ? next_timer(found->second) : timer{};
        if (next.at <= now)
            on_timer(found->second, next.name);
    }
    for (const delivery_number each : leases_.tasks())
        advance_lease(tasks_.at(each));
    leases_.retry_removals(now);
    update();
    for (const auto& [number, each] : tasks_)
        actions_.wake_at(next_timer(each).at);
}

void scheduler::on_timer(task& held_task, timer_name name) {
    switch (name) {
    case timer_name::delay:
        return delay(held_task, std::get<state::delayed>(held_task.state));
    case timer_name::restart:
        return run(std::get<state::restarting>(held_task.state).slot, held_task);
    case timer_name::signal_grace:
        return fail(held_task, std::get<state::signalled>(held_task.state).result);
    case timer_name::stall:
        return stall(held_task);
    case timer_name::ack_deadline:
        if (held_task.claim)
            on_ack_deadline(held_task, *held_task.claim);
        return;
    }
}

// --- the table of tasks

void scheduler::enter(task& held_task, task_state next) {
    leave_state(held_task);
    held_task.state = std::move(next);
    queue_state& queue_entry = queues_[held_task.queue()];
    if (held_task.is<state::waiting>())
        queue_entry.waiting.insert(std::ranges::upper_bound(queue_entry.waiting, held_task.number),
                                   held_task.number);
    queue_entry.delayed_count +=
        held_task.is<state::delayed>() || held_task.is<state::postponing>() ? 1 : 0;
    returning_count_ += held_task.is<state::returning>() ? 1 : 0;
    if (const auto* done = std::get_if<state::completing>(&held_task.state);
        done != nullptr && !done->slot)
        unconfirmed_.add(*done);
    actions_.wake_at(next_timer(held_task).at);
}

void scheduler::leave_state(const task& held_task) {
    queue_state& queue_entry = queues_[held_task.queue()];
    assert(held_task.is<state::waiting>() ==
           std::ranges::binary_search(queue_entry.waiting, held_task.number));
    if (held_task.is<state::waiting>())
        queue_entry.waiting.erase(std::ranges::lower_bound(queue_entry.waiting, held_task.number));
    queue_entry.delayed_count -=
        held_task.is<state::delayed>() || held_task.is<state::postponing>() ? 1 : 0;
    returning_count_ -= held_task.is<state::returning>() ? 1 : 0;
    if (const auto* done = std::get_if<state::completing>(&held_task.state);
        done != nullptr && !done->slot)
        unconfirmed_.remove(*done);
}

void scheduler::remove(task& held_task) {
    if (held_task.crashes.is_local && !held_task.is_active()) // the broker will redeliver it
        history_.record_crashes(held_task.facts.identity, held_task.crashes.count);
    void_claim(held_task);
    leave_state(held_task);
    const delivery_number number = held_task.number;
    outbox_.remove(number);
    suspects_.erase(number);
    tasks_.erase(number);
    acks_.forget(number);
}

void scheduler::emit(const task_name& subject, task_event&& event) {
    event.task_id = subject.id;
    event.queue = subject.identity.queue;
    event.attempt = subject.identity.attempt;
    actions_.push(std::move(event));
}

void scheduler::emit(const task& subject, task_event&& event) {
    event.task_number = subject.number;
    emit(subject.name(), std::move(event));
}

// --- state

bool scheduler::is_finished() const {
    const bool may_receive = !consumers_.are_all_idle() || poller_.is_fetching(now_);
    return drain_.is_on && tasks_.empty() && !acks_.awaits_return() &&
           (has_connection_ended_ || !may_receive);
}

bool scheduler::expects_tasks() const {
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        if (is_paused(queue) ||
            (is_connected_ && poller_.expects_tasks(queue) && !is_breaker_open(queue)))
            return true;
    return rate_.count_soon(now_) == 0;
}

bool scheduler::awaits_task(std::size_t queue) const {
    return !drain_.is_on && has_free_slot() && queues_[queue].waiting.empty() &&
           consumers_.is_listening(queue);
}

bool scheduler::is_stuck() const {
    if (is_idle() || oldest_start() != never)
        return false;
    std::size_t delayed_count = 0; // delayed tasks have no slot, but fill the prefetch
    for (const queue_state& each : queues_)
        delayed_count += each.delayed_count;
    return !has_free_slot() ||
           slots_.busy_count() * options_.batch_size + delayed_count + unconfirmed_.count >=
               options_.prefetch ||
           (has_tasks_in_progress() && !suspects_.empty());
}

bool scheduler::is_any_paused() const {
    return std::ranges::any_of(queues_, &queue_state::is_paused);
}

bool scheduler::is_any_breaker_open() const {
    return std::ranges::any_of(queues_,
                               [](const queue_state& each) { return each.failures.is_open(); });
}

time_point scheduler::oldest_start() const {
    time_point result = never;
    for (const auto& [number, each] : tasks_)
        if (each.is<state::running>())
            result = std::min(result, each.started_at.value_or(never));
    return result;
}

std::vector<std::string> scheduler::running_ids() const {
    std::vector<std::string> result;
    for (const auto& [number, each] : tasks_)
        if (each.is_in_progress())
            result.push_back(each.facts.id);
    return result;
}

} // namespace taskwire::tools::scheduling

#include <scheduler/desk.hpp>

#include <task_format/delay.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// The broker notices a loss within two heartbeats; a heartbeat may be a minute.
constexpr std::chrono::minutes finished_time_max{5};
} // namespace

desk::desk(const desk_options& how)
    : options_(how),
      slots_(how.slot_count, how.weights.size()),
      pace_(how.rate),
      breaker_(how.failure_count_max),
      channels_(options_, slots_, pace_, breaker_, out_),
      leases_(how.lease_time, out_),
      finished_(finished_time_max) {}

void desk::tell(const finished_task& about, task_event&& what) {
    what.task = about.id;
    what.from = about.identity.queue;
    what.attempt = about.identity.attempt;
    tell(std::move(what));
}

void desk::tell(const held_task& about, task_event&& what) {
    if (!what.exit_status)
        what.exit_status = about.result.exit_status;
    tell(finished_task{about.facts.identity, about.facts.id}, std::move(what));
}

held_task& desk::hold(const claim& by, task_facts what) {
    held_task& task = tasks_[by.delivery];
    ++counts_[static_cast<std::size_t>(task.is)];
    task.number = by.delivery;
    task.channel = by.channel;
    task.settled_by = by;
    task.facts = std::move(what);
    task.facts.identity.queue = channels_[by.channel].queue;
    return task;
}

void desk::enter(held_task& task, held_task::stage next) {
    leave_stage(task);
    ++counts_[static_cast<std::size_t>(next)];
    task.is = next;
    if (next == held_task::stage::waiting)
        channels_[task.channel].waiting.push_back(task.number);
}

void desk::leave_stage(const held_task& task) {
    --counts_[static_cast<std::size_t>(task.is)];
    if (auto& row = channels_[task.channel].waiting; task.is == held_task::stage::waiting)
        row.erase(std::ranges::find(row, task.number));
}

/// Every input ends here: it may let another task begin.
void desk::update() {
    take_turns();
    start_waiting();
    if (takes_tasks() && breaker_.next_at() > now_)
        out_.watch(breaker_.next_at());
}

delivery_number desk::delivered(std::size_t channel, task_facts what, time_point now) {
    now_ = now;
    hold_passing();
    const delivery_number number = ++last_number_;
    const claim by{.channel = channel, .delivery = number, .since = now};
    channels_.on_delivery(channel);
    const task_channel& from = channels_[channel];
    held_task& task = hold(by, std::move(what));
    expected_.on_delivery(task.facts.id, task.facts.identity.attempt);
    if (from.claim_count > from.prefetch_count) { // the broker has ignored the prefetch
        task.settled_by.reset();
        settle(by, order::settle::how::requeue);
        drop(task);
    } else if (task.facts.delay.time.count() > 0) {
        ++delayed_;
        if (task.facts.delay.may_be_over()) // then it may have begun elsewhere
            task.lost_runs =
                evidence_.judge(task.facts.told, options_.retries.lost_run_count_max).count;
        task.wakes_at = now + task.facts.delay.time;
        delay(task);
    } else {
        receive(task);
    }
    update();
    return number;
}

/// A copy goes to the longest rung that brings the task back in time. The last second it waits
/// here.
void desk::delay(held_task& task) {
    if (drain_ != drain_state::none)
        return give_back(task, {});
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(task.wakes_at - now_);
    const delay_step next = next_delay_step(std::min(left, task.facts.delay.step_max));
    if (next.kind == delay_step_kind::none)
        return receive(task);
    if (next.kind == delay_step_kind::pause || !may_copy_) {
        task.attempts = {};
    } else if (task.attempts.is_due(now_)) {
        task.copy.rung = next.time;
        task.attempts.begin_next();
        order_copy(task);
    } else {
        start_copy(task,
                   {.to = order::copy_place::rung,
                    .rung = next.time,
                    .is_vital = true,
                    .lost_runs = task.lost_runs},
                   task.wakes_at, task.wakes_at + copy_attempts::grace);
    }
    watch(task);
}

void desk::receive(held_task& task) {
    hold_passing();
    enter(task, held_task::stage::waiting);
    task.wakes_at = never;
    if (task.facts.delay.note)
        task.facts.delay.note = delay_note{}; // it is due, whatever the next clock says
    if (!task.facts.lease.empty())
        leases_.remove(task.facts.lease, now_);
    if (settle_known(task))
        return;
    const task_facts& facts = task.facts;
    const std::uint64_t known =
        facts.is_again ? overtaken_.take(facts.identity, facts.told.noted) : 0;
    const lost_run_count judged = evidence_.judge(facts.told, options_.retries.lost_run_count_max);
    task.lost_runs = known > 0 ? known : judged.count;
    task.is_overtaken = known > 0;
    task.must_be_noted = known == 0 && judged.must_be_noted;
    task.waits_since = now_;
    may_have_lone_task_ |= options_.has_commands && must_run_alone(task.lost_runs);
    watch(task);
}

/// Those whose task may come again.
std::vector<running_task> desk::describe_runs(std::vector<held_task*>& runs) {
    std::vector<running_task> result;
    for (auto& [number, each] : tasks_) {
        if (!each.has_slot() || each.abandoned_as)
            continue;
        std::optional<std::string_view> lease;
        if (each.lease != 0)
            lease = leases_.held_in(each.lease);
        runs.push_back(&each);
        result.push_back(describe_run(each.facts.identity, each.settled_by.has_value(), lease,
                                      each.may_come_again));
    }
    return result;
}

/// True if the task need not run: it is done, or runs here. Such a task leaves the desk.
bool desk::settle_known(held_task& task) {
    const task_facts& facts = task.facts;
    if (!facts.is_again && facts.lease.empty() && finished_.is_empty())
        return false;
    std::vector<held_task*> runs;
    const recognition known = recognize(facts.identity, facts.is_again, facts.lease,
                                        describe_runs(runs), finished_, now_);
    const auto claimed = std::exchange(task.settled_by, std::nullopt);
    if (known.what == known_as::nothing || !claimed) {
        task.settled_by = claimed;
        return false;
    }
    const claim& by = *claimed;
    if (known.what == known_as::finished) {
        tell(task, {.what = task_event::kind::known_as_done});
        settle(by, order::settle::how::ack, pending_ack{.task = {facts.identity, facts.id}});
        drop(task);
        return true;
    }
    held_task& run = *runs[known.run];
    tell(run, {.what = task_event::kind::runs_already});
    if (known.what == known_as::replaced_by_lease) {
        run.may_come_again = false;
        settle(by, order::settle::how::ack);
        drop(task);
        return true;
    }
    // A worker that was suspended may get the copy before it knows that its lease is over.
    if (known.what == known_as::copy_of_lease)
        end_lease(run, aim::leave);
    run.settled_by = by;
    leave_stage(task);
    tasks_.erase(task.number); // its delivery is needed to settle the run
    watch(run);
    return true;
}

// --- from the queue to the command

void desk::start_waiting() {
    make_room();
    while (held_task* const next = next_to_begin()) {
        if (next->must_be_noted) {
            note_lost_runs(*next);
            continue;
        }
        std::vector<delivery_number> batch = batch_behind(*next);
        const std::size_t size = batch.size() + 1;
        next->slot = slots_.take(next->queue(), size);
        started_ += size;
        pace_.on_begin(size, now_);
        channels_.charge(next->queue(), options_.rate.interval * size);
        const bool is_worn_out = options_.retries.is_worn_out(next->lost_runs);
        if (is_worn_out)
            fail_worn_out(*next);
        else
            run(*next, std::move(batch));
        if (is_count_reached())
            begin_drain(false);
        // A task that is dropped has left at once: the channels that rested for it go on.
        if (channels_.has_rota() || is_count_reached() || is_worn_out)
            make_room();
    }
}

/// The oldest task that no rule keeps waiting.
held_task* desk::next_to_begin() {
    if (count(held_task::stage::waiting) == 0 || slots_.free_count() == 0 ||
        !breaker_.may_begin(busy_count(), now_) || !is_due(pace_.next_at()))
        return nullptr;
    if (held_task* const lone = find_lone_task())
        return is_alone() ? lone : nullptr;
    held_task* best = nullptr;
    for (const task_channel& each : channels_) {
        if (each.waiting.empty() || !channels_.has_seat(each.queue))
            continue;
        if (best != nullptr && options_.is_strict && each.queue != best->queue())
            break;
        held_task& first = tasks_.at(each.waiting.front());
        if (is_due(ripe_at(first)) && (best == nullptr || first.number < best->number))
            best = &first;
    }
    return best;
}

/// The count must outlive this worker: so the task runs when its copy is delivered. If the broker
/// takes no copy, the task comes back as it was, and runs with the count that is kept here.
void desk::note_lost_runs(held_task& task) {
    tell({.what = task_event::kind::runs_lost,
          .task = task.facts.identity.id,
          .count = task.lost_runs,
          .from = task.queue()});
    overtaken_.add(task.facts.identity, task.lost_runs);
    give_back(task, std::chrono::milliseconds{0});
}

void desk::run(held_task& task, std::vector<delivery_number> batch) {
    breaker_.on_begin(busy_count(), now_);
    task.leads_batch = !batch.empty();
    for (std::size_t place = 0; place <= batch.size(); ++place) {
        held_task& each = place == 0 ? task : tasks_.at(batch[place - 1]);
        enter(each, held_task::stage::running);
        each.slot = task.slot;
        each.run_of = task.number;
        each.begun_at = now_;
        watch(each);
    }
    give(order::run{task.number, task.slot, task.lost_runs, task.facts.is_again, std::move(batch)});
}

} // namespace taskwire::tools::scheduling

// What the scheduler does with its tasks when their claims are lost, or the worker ends.
#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

// --- lost claims

void scheduler::void_claim(task& held_task) {
    const auto task_claim = std::exchange(held_task.claim, std::nullopt);
    if (!task_claim)
        return;
    if (task_claim->from.consumer)
        consumers_.on_claim_lost(*task_claim->from.consumer);
    end_lease(held_task, leases::aim::end); // the broker holds the task; the lease does not yet
    if (task_claim->delivery != held_task.number)
        acks_.forget(task_claim->delivery);
}

/// Drops the claims whose origin `are_lost` selects; the broker redelivers their tasks. Tasks that
/// have not started are removed, and the other tasks are passed to `on_active`.
void scheduler::void_claims(const std::function<bool(const origin&)>& are_lost,
                            const std::function<void(task&)>& on_active) {
    send_settlements(); // pending settlements must fail before their tasks are redelivered
    for (const delivery_number number :
         find([&](const task& each) { return each.claim && are_lost(each.claim->from); })) {
        task& each = tasks_.at(number);
        if (!each.is_active()) {
            remove(each);
            continue;
        }
        void_claim(each);
        on_active(each);
    }
}

void scheduler::requeue_claim(task& held_task) {
    if (const auto task_claim = std::exchange(held_task.claim, std::nullopt)) {
        end_lease(held_task, leases::aim::end); // the lease does not hold the task yet
        settle(*task_claim, true);
    }
}

/// The task keeps running if the worker will recognize its redelivery, unless --on-lost is kill.
void scheduler::on_claim_lost(task& held_task) {
    const bool may_go_on = !options_.kills_on_loss && held_task.facts.identity.is_certain();
    if (may_go_on || held_task.abandoned_as || held_task.is_queue_deleted || !held_task.is_active())
        return;
    emit(held_task, {.kind = options_.kills_on_loss ? event_kind::killed_on_loss
                                                    : event_kind::killed_unrecognizable});
    abandon(held_task, task_outcome::redelivered);
}

/// Fetches the redeliveries of tasks that have lost their claims; see redelivery_search. This is
/// needed only during a drain or under a shared limit. Otherwise the redeliveries arrive like any
/// other task.
void scheduler::fetch_redeliveries() {
    const bool has_shared_limit = !options_.shared_limits.empty();
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        redelivery_search& search = queues_[queue].search;
        if (search.due_at() == never)
            continue;
        const auto lacks_claim = [queue](const auto& entry) {
            const task& each = entry.second;
            return each.queue() == queue && each.is_active() && each.started_at &&
                   !each.is_held_by_broker() && !each.abandoned_as;
        };
        const bool awaits_finished =
            has_shared_limit && !drain_.is_on && history_.finished().has_any(queue, now_);
        if (std::ranges::none_of(tasks_, lacks_claim) && !awaits_finished)
            search.stop();
        else if ((has_shared_limit || drain_.is_on) && actions_.is_due(search.due_at(), now_) &&
                 poller_.fetch_without_room(queue, now_))
            search.set_fetching(true);
    }
}

std::string scheduler::on_channel_lost(const origin& source, channel_loss cause, time_point now) {
    now_ = now;
    history_.on_channel_lost(source, now);
    queues_[source.queue].search.start(now);
    std::string running_id;
    void_claims([&source](const origin& each) { return each == source; },
                [&](task& each) {
                    if (cause == channel_loss::broken)
                        return on_claim_lost(each);
                    if (each.is<state::running>())
                        running_id = each.facts.id;
                    if (each.is<state::running>() || each.is<state::completing>())
                        history_.record_crashes(each.facts.identity, each.crashes.count + 1);
                    abandon(each, task_outcome::redelivered);
                });
    update();
    return running_id;
}

void scheduler::free_spared_channel(time_point now) {
    now_ = now;
    const std::vector<delivery_number> held = find([this](const task& each) {
        const auto consumer = each.claim ? each.claim->from.consumer : std::nullopt;
        return consumer && consumers_.is_spared(*consumer);
    });
    const auto runs = [this](delivery_number each) { return tasks_.at(each).is<state::running>(); };
    if (!awaits_any_confirm() || std::ranges::any_of(held, runs))
        return;
    for (const delivery_number number : held) {
        task& each = tasks_.at(number);
        if (each.claim)
            history_.on_channel_lost(each.claim->from, now);
        requeue_claim(each);
        each.is_active() ? on_claim_lost(each) : remove(each);
    }
    update();
}

void scheduler::on_queue_deleted(std::size_t queue, time_point now) {
    now_ = now;
    for (auto& [number, each] : tasks_)
        each.is_queue_deleted = each.is_queue_deleted || each.queue() == queue;
    void_claims([queue](const origin& each) { return each.queue == queue; }, [](task&) {});
    close_queue(queue, now);
}

void scheduler::on_disconnected(time_point now) {
    now_ = now;
    is_connected_ = false;
    history_.on_disconnected(now);
    void_claims([](const origin&) { return true; }, [this](task& each) { on_claim_lost(each); });
    update();
}

/// The tasks are not handed back as copies. The majority side of the network partition redelivers
/// the originals, so a copy would become a duplicate when the partition ends.
void scheduler::on_permits_lost(time_point now) {
    now_ = now;
    const auto must_end = [this](const task& each) {
        return options_.kills_on_loss && each.is<state::running>() && !each.abandoned_as;
    };
    for (const delivery_number number : find(must_end)) {
        requeue_claim(tasks_.at(number));
        on_claim_lost(tasks_.at(number));
    }
    update();
}

void scheduler::on_connection_ended(time_point now) {
    now_ = now;
    is_connected_ = false;
    has_connection_ended_ = true;
    void_claims([](const origin&) { return true; }, [](task&) {});
    begin_drain(false);
    for (const delivery_number each : find(&task::is_active))
        abandon(tasks_.at(each), task_outcome::redelivered);
    update();
}

/// Ends the task with `outcome`, and terminates the run if the task is running. If one of the
/// task's messages is in flight, the outbox first waits briefly for the confirm.
void scheduler::abandon(task& held_task, task_outcome outcome) {
    if (held_task.abandoned_as)
        return;
    held_task.abandoned_as = outcome;
    if (const auto* running = std::get_if<state::running>(&held_task.state)) {
        if (!std::exchange(slots_[running->slot].is_terminated, true))
            actions_.push(action::terminate{running->slot});
    } else if (outbox_.is_in_flight(held_task.number)) {
        outbox_.shorten(held_task.number, {now_, now_ + stop_grace});
    } else {
        finish(held_task, {outcome});
    }
}

// --- the worker's end

void scheduler::drain(bool runs_held_tasks, time_point now) {
    now_ = now;
    begin_drain(runs_held_tasks);
    update();
}

void scheduler::begin_drain(bool runs_held_tasks) {
    drain_.returns_held_tasks = drain_.returns_held_tasks || !runs_held_tasks;
    if (std::exchange(drain_.is_on, true))
        return;
    actions_.push(action::drain{});
    if (!is_connected_) { // a draining worker does not wait for finished tasks to be redelivered
        for (const task_name& each : std::exchange(unacknowledged_, {})) {
            emit(each, {.kind = event_kind::runs_again});
            emit(each, {.kind = event_kind::ack_lost});
        }
    }
    for (const delivery_number each : find(&task::is<state::postponing>))
        outbox_.shorten(each, {now_, now_ + stop_grace});
}

void scheduler::stop(time_point now) {
    now_ = now;
    drain_.stopped_at = now;
    begin_drain(false);
    for (const delivery_number number : find(&task::is_active)) {
        task& each = tasks_.at(number);
        if (const auto* signalled = std::get_if<state::signalled>(&each.state))
            end_with_worker(each, signalled->result);
        else if (each.is<state::restarting>())
            give_up(each);
        else if (each.is<state::completing>() && !options_.has_drain_timeout && !each.abandoned_as)
            outbox_.shorten(number, deadlines_after_stop());
    }
    update();
}

void scheduler::abort(time_point now) {
    now_ = now;
    drain_.is_aborted = true;
    begin_drain(false);
    for (const delivery_number each : find(&task::is_active))
        abandon(tasks_.at(each), task_outcome::handed_back);
    update();
}

} // namespace taskwire::tools::scheduling

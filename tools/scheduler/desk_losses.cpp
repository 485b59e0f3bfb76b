#include <scheduler/desk.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

// --- acknowledgements

void desk::settled(delivery_number which, bool is_sent, bool may_be_settled, time_point now) {
    now_ = now;
    const auto found = acks_.find(which);
    if (found == acks_.end()) // its proof has come first
        return;
    if (found->second.is == pending_ack::purpose::leased) {
        if (held_task* const task = task_of(found->second.lease))
            on_replaced(*task, is_sent);
        return update();
    }
    const pending_ack what = std::move(found->second);
    acks_.erase(found);
    if (is_sent) {
        channels_[what.channel].unproven.push_back(what.task.identity);
    } else if (!remember(what.task, may_be_settled)) {
        tell(what.task, {.what = task_event::kind::ack_lost});
        // Nothing else tells that the broker has closed a channel that rests.
        if (what.lost_runs > 0)
            overtaken_.add(what.task.identity, what.lost_runs);
    }
    update();
}

void desk::proven(delivery_number which, bool is_certain, time_point now) {
    now_ = now;
    const pending_ack what = std::move(acks_.extract(which).mapped());
    if (what.is == pending_ack::purpose::returned) {
        --unproven_returns_;
        ++returned_count_;
    } else if (held_task* const task = task_of(what.lease)) {
        on_sole(*task, is_certain);
    }
    update();
}

std::optional<std::uint64_t> desk::returned_count() const {
    return is_returning() ? std::nullopt : std::optional(returned_count_);
}

/// An ack that was sent last may have come too late.
void desk::remember_unproven(task_channel& of) {
    for (const task_identity& task : std::exchange(of.unproven, {}))
        if (task.is_certain())
            finished_.add(task, now_);
}

// --- claims

/// A lease that does not hold the task yet is of no use: the broker has the original.
void desk::void_claim(held_task& task) {
    const auto by = std::exchange(task.settled_by, std::nullopt);
    if (!by)
        return;
    --channels_[by->channel].claim_count;
    end_lease(task, aim::end);
    if (by->delivery != task.number)
        give(order::forget{by->delivery});
}

void desk::drop(held_task& task) {
    if (task.is_overtaken && !task.has_slot()) // it comes again
        overtaken_.add(task.facts.identity, task.lost_runs);
    void_claim(task);
    if (task.attempts.is_under_way())
        give(order::drop_copy{task.number});
    leave_stage(task);
    const delivery_number number = task.number;
    tasks_.erase(number);
    give(order::forget{number});
}

/// The deliveries of these tasks come again. What does not run here is dropped. `then` is called
/// with each that does.
template <class Condition, class Function>
void desk::void_claims(Condition are, Function then) {
    hold_passing();
    for (const delivery_number number :
         find([are](const held_task& each) { return each.settled_by && are(*each.settled_by); })) {
        held_task& each = tasks_.at(number);
        if (!each.has_slot()) {
            drop(each);
            continue;
        }
        void_claim(each);
        then(each);
    }
}

/// Terminates tasks whose channel has closed: the broker delivers them again at once.
void desk::void_claims_of(std::size_t channel) {
    evidence_.on_connection_lost();
    void_claims([channel](const claim& by) { return by.channel == channel; },
                [this](held_task& each) { abandon(each, task_fate::redelivered); });
}

/// The broker delivers the task again, though it runs here.
void desk::on_claim_lost(held_task& task) {
    if (task.abandoned_as || deleted_queues_.contains(task.queue()))
        return;
    if (!options_.kills_on_loss && task.facts.identity.is_certain())
        return;
    if (options_.has_commands)
        tell(task, {.what = options_.kills_on_loss ? task_event::kind::killed_on_loss
                                                   : task_event::kind::killed_unrecognizable});
    abandon(task, task_fate::redelivered);
}

// --- channels and connections

void desk::channel_is(std::size_t channel, channel_phase phase, time_point now) {
    now_ = now;
    channels_[channel].phase = phase;
    update();
}

void desk::looked(std::size_t channel, bool is_empty, time_point now) {
    now_ = now;
    channels_.on_look(channel, is_empty, now);
    update();
}

std::string desk::channel_overdue(std::size_t channel, time_point now) {
    now_ = now;
    std::string id;
    for (const auto& [number, each] : tasks_) {
        if (each.has_command() && each.settled_by && each.settled_by->channel == channel) {
            id = each.facts.id;
            overtaken_.add(each.facts.identity, each.lost_runs + 1);
        }
    }
    remember_unproven(channels_[channel]);
    void_claims_of(channel);
    update();
    return id;
}

void desk::channel_ended(std::size_t channel, bool is_void, time_point now) {
    now_ = now;
    channels_[channel].phase = channel_phase::ended;
    if (is_void)
        void_claims_of(channel);
    update();
}

/// Nobody else can get the tasks, so those that run may finish.
void desk::queue_deleted(std::size_t queue, time_point now) {
    now_ = now;
    channels_.close();
    deleted_queues_.insert(queue);
    void_claims([&](const claim& by) { return channels_[by.channel].queue == queue; },
                [](held_task&) {});
    update();
}

void desk::connection_lost(time_point now) {
    now_ = now;
    evidence_.on_connection_lost();
    for (task_channel& each : channels_)
        remember_unproven(each);
    void_claims([](const claim&) { return true; },
                [this](held_task& each) { on_claim_lost(each); });
    update();
}

void desk::connection_open(bool is_patient, time_point now) {
    now_ = now;
    is_broker_patient_ = is_patient;
    finished_.on_reconnected(now);
    channels_.on_reconnected();
    for (const auto& [number, each] : tasks_)
        watch(each);
    update();
}

void desk::connection_ended(time_point now) {
    now_ = now;
    channels_.close();
    for (task_channel& each : channels_)
        each.phase = channel_phase::ended;
    void_claims([](const claim&) { return true; }, [](held_task&) {});
    abandon_all(task_fate::redelivered);
    update();
}

// --- the worker's end

void desk::stop(time_point now) {
    now_ = now;
    stopped_at_ = now;
    begin_drain(false);
    for (const delivery_number number : find([](const held_task& each) {
             return each.is == held_task::stage::running && !each.has_command();
         })) {
        held_task& each = tasks_.at(number);
        each.result.died_of_stop ? end_with_worker(each) : finish(each, {task_fate::handed_back});
    }
    for (auto& [number, each] : tasks_) {
        if (each.is == held_task::stage::copying && options_.hurries_copies) {
            each.attempts.shorten(now + copy_attempts::grace, now + copy_attempts::grace);
            watch(each);
        }
    }
    update();
}

void desk::drain(bool with_surplus, time_point now) {
    now_ = now;
    begin_drain(with_surplus);
    update();
}

void desk::begin_drain(bool with_surplus) {
    hold_passing();
    const auto wanted = with_surplus ? drain_state::surplus : drain_state::strict;
    if (std::exchange(drain_, std::max(drain_, wanted)) != drain_state::none)
        return;
    channels_.close();
    give(order::cancel{});
    for (const delivery_number number :
         find([](const held_task& each) { return each.is == held_task::stage::early; })) {
        held_task& each = tasks_.at(number);
        if (each.attempts.is_under_way()) { // it is awaited for a moment
            each.attempts.shorten(now_, now_ + copy_attempts::grace);
            watch(each);
        } else {
            give_back(each, {});
        }
    }
}

void desk::give_up(time_point now) {
    now_ = now;
    begin_drain(false);
    drain_ = drain_state::given_up;
    abandon_all(task_fate::handed_back);
    update();
}

void desk::abandon_all(task_fate as) {
    for (const delivery_number each : find(&held_task::has_slot))
        abandon(tasks_.at(each), as);
}

void desk::lend_channel(bool is_lent, time_point now) {
    now_ = now;
    channels_.lend(is_lent);
    update();
}

bool desk::is_at_end() const {
    return tasks_.empty() && passing_.empty() && unproven_returns_ == 0 && channels_.has_ended();
}

time_point desk::oldest_begin() const {
    time_point result = passing_.empty() ? never : passing_.front().since;
    for (const auto& [number, each] : tasks_)
        if (each.has_command())
            result = std::min(result, each.begun_at.value_or(never));
    return result;
}

std::vector<std::string> desk::running_ids() const {
    std::vector<std::string> result;
    for (const auto& [number, each] : tasks_)
        if (each.has_slot())
            result.push_back(each.facts.id);
    return result;
}

} // namespace taskwire::tools::scheduling

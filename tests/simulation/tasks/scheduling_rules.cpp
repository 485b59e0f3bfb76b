#include <simulation/tasks/scheduling_rules.hpp>

#include <algorithm>
#include <numeric>
#include <set>
#include <variant>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::origin;
namespace action = tools::scheduling::action;

scheduling_rules::scheduling_rules(surroundings& all, const task_book& book, const broker& host,
                                   const tools::scheduling::scheduler_options& options, setting how)
    : time_(all.time),
      coverage_(all.coverage),
      book_(book),
      host_(host),
      options_(options),
      how_(how),
      queues_(options.queue_count()),
      active_at_(all.time.now()) {}

// --- inputs

void scheduling_rules::on_delivery(number which, const origin& from, const message& what) {
    check_idle_slots();
    const bool fits_batch = what.attempt == 1 && !what.is_redelivered && !what.is_marked &&
                            !what.not_before && book_.plan(what.task).fits_batch;
    const bool has_failures = std::ranges::any_of(queues_, &queue_state::has_failures);
    is_crowded_ = has_failures || (is_crowded_ && !hand_.empty());
    may_have_suspects_ = may_have_suspects_ || what.is_redelivered || what.is_marked;
    hand_.emplace(which, held_task{from, time_.now(), what.not_before.has_value()});
    if (!from.consumer || !needs_consumer(from.queue))
        check_room();
    is_crowded_ = is_crowded_ || (options_.batch_size > 1 && !fits_batch);
    const auto& traits = host_.traits(from.queue);
    if (!is_draining_ && (traits.is_auto_delete || traits.expires))
        coverage_.count(rule::queue_stays);
    active_at_ = time_.now();
}

void scheduling_rules::on_run_ended(std::size_t slot, bool is_done) {
    check_idle_slots();
    const auto size =
        std::ranges::count(hand_, slot, [](const auto& each) { return each.second.slot; });
    for (auto& [which, each] : hand_) {
        if (each.slot != slot)
            continue;
        each.is_running = false;
        if (!is_done && size > 1) {
            each.slot.reset();
            is_crowded_ = true;
        }
    }
    active_at_ = time_.now();
}

void scheduling_rules::on_claims_lost(const std::optional<origin>& from) {
    for (auto& [which, each] : hand_)
        each.is_unsettled = each.is_unsettled && from.value_or(each.from) != each.from;
}

void scheduling_rules::on_queue_open(std::size_t queue, bool is_open) {
    queues_[queue].is_open = is_open;
    queues_[queue].opened_at = time_.now();
}

void scheduling_rules::on_paused(std::size_t queue, bool is_paused) {
    queues_[queue].is_paused = is_paused;
    if (is_paused && (options_.has_several_queues() || options_.batch_size > 1))
        coverage_.count(rule::pause);
}

void scheduling_rules::on_breaker(std::size_t queue, bool has_failures, bool is_open) {
    queues_[queue].has_failures = has_failures;
    queues_[queue].is_breaker_open = is_open;
    is_crowded_ = is_crowded_ || has_failures;
}

// --- actions

void scheduling_rules::see(const action::subscribe& what) {
    check(!is_draining_, "a worker that drains starts no consumer");
    check(consumers_.emplace(what.consumer, what).second, "a consumer is started once");
}

void scheduling_rules::see(const action::cancel& what) {
    const auto cancelled = consumers_.extract(what.consumer);
    check(!cancelled.empty(), "only a consumer that was started is cancelled");
    const std::size_t queue = cancelled.mapped().queue;
    if (!queues_[queue].is_open)
        return;
    std::size_t unsettled = 0;
    bool is_working = false;
    for (const auto& [which, each] : hand_) {
        const bool is_own = each.is_unsettled && each.from.consumer == what.consumer;
        unsettled += is_own ? 1 : 0;
        is_working = is_working || (is_own && each.is_running && !each.is_leased);
    }
    const auto& traits = host_.traits(queue);
    check(is_draining_ || has_consumer(queue) || !(traits.is_auto_delete || traits.expires),
          "the worker never causes a queue to be deleted");
    if (!is_draining_ && !queues_[queue].is_breaker_open && !queues_[queue].is_paused &&
        !may_have_suspects_)
        coverage_.check(rule::safe_cancel, unsettled >= cancelled.mapped().prefetch);
    check(!traits.has_single_active_consumer || !is_working,
          "a single active consumer stays until its task has ended");
}

void scheduling_rules::see(const action::fetch& what) const {
    const auto& traits = host_.traits(what.queue);
    check(!is_draining_, "a worker that drains fetches nothing");
    check(!queues_[what.queue].is_paused, "nothing is fetched from a paused queue");
    check(!traits.has_single_active_consumer, "no fetch bypasses a single active consumer");
    check(what.count == 1 || !traits.is_auto_delete || has_consumer(what.queue),
          "no temporary consumer causes a queue to be deleted");
}

void scheduling_rules::see(const action::drain& /*what*/) {
    is_draining_ = true;
    coverage_.count(rule::drain);
}

void scheduling_rules::see(const action::run& what) {
    const held_task& first = hand_.at(what.task);
    const bool has_waited =
        options_.prefetches() || first.has_started || first.is_delayed || is_crowded_;
    if (!has_waited && what.batch.empty() && options_.batch_size == 1) {
        check_strict_order(first.from.queue);
        if (how_.is_quick && is_calm() && !needs_consumer(first.from.queue) &&
            !options_.has_several_queues()) {
            if (options_.rate.interval.count() > 0)
                coverage_.count(rule::rate_lead);
            check(time_.now() <= first.came_at + 200ms,
                  "a task is taken only when the rate lets it start");
        }
    }
    if (host_.traits(first.from.queue).has_single_active_consumer)
        coverage_.count(rule::single_active_consumer);
    std::vector<number> members = what.batch;
    members.push_back(what.task);
    for (const number each : members) {
        held_task& started = hand_.at(each);
        started.is_running = started.has_started = true;
        started.slot = what.slot;
    }
    active_at_ = started_at_ = time_.now();
}

void scheduling_rules::see(const action::terminate& what) {
    for (auto& [which, each] : hand_)
        each.is_running = each.is_running && each.slot != what.slot;
}

void scheduling_rules::see(const action::publish& what) {
    if (what.message.to == tools::scheduling::destination::work_queue)
        check(may_go_back(hand_.at(what.task)),
              "without a crash, a stop or a lost connection no task is copied back");
}

void scheduling_rules::see(const action::settle& what) {
    hand_.at(what.delivery).is_unsettled = false;
}

void scheduling_rules::see(const action::forget& what) {
    if (hand_.contains(what.delivery) && !may_go_back(hand_.at(what.delivery)))
        coverage_.count(rule::no_copy_back);
    hand_.erase(what.delivery);
    active_at_ = time_.now();
}

// --- rules

void scheduling_rules::on_quiet() const {
    check_idle_slots();
}

void scheduling_rules::check_room() const {
    if (!is_calm() || is_crowded_ || may_have_suspects_ || host_.has_had_trouble_lately())
        return;
    // A consumer with a large prefetch gets new credit when a lease replaces a delivery.
    const auto is_leased = [](const auto& each) { return each.second.is_leased; };
    const auto leased = options_.prefetches() ? std::ranges::count_if(hand_, is_leased) : 0;
    coverage_.check(rule::room, used_slot_count(false) <= options_.prefetch / options_.batch_size +
                                                              static_cast<std::size_t>(leased));
}

/// The worker has not changed since `active_at_`. So if it has a free slot now, it had one then.
void scheduling_rules::check_idle_slots() const {
    if (!how_.is_quick || !is_calm() || may_have_suspects_ || is_draining_ ||
        used_slot_count(true) >= options_.slot_count)
        return;
    const auto is_delayed = [](const auto& each) {
        return each.second.is_delayed && !each.second.has_started;
    };
    if (options_.rate.interval.count() > 0 && std::ranges::any_of(hand_, is_delayed))
        return; // such a task has reserved the next start, too
    const auto rate_time = options_.rate.interval * static_cast<std::int64_t>(options_.batch_size);
    const auto limit = options_.polling.idle + options_.batch_wait + 4s;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        if (!can_serve(queue))
            continue;
        time_point ready_at = host_.ready_since(queue);
        if (host_.traits(queue).has_single_active_consumer)
            ready_at = never; // another consumer may be the active one
        for (const auto& [which, each] : hand_)
            if (each.from.queue == queue && !each.has_started && !each.is_delayed)
                ready_at = std::min(ready_at, each.came_at);
        const time_point since = std::max({ready_at, active_at_, started_at_ + rate_time,
                                           queues_[queue].opened_at, host_.available_since(queue)});
        if (since > time_.now())
            continue;
        coverage_.check(rule::idle_slot, time_.now() - limit <= since);
        if (is_polled_at_real_intervals())
            coverage_.count(rule::idle_slot_real_polling);
    }
}

void scheduling_rules::check_strict_order(std::size_t queue) const {
    if (!options_.is_strict || !how_.is_quick || !is_calm() || host_.has_had_trouble_lately())
        return;
    for (std::size_t higher = 0; higher < queue; ++higher)
        if (can_serve(higher) && !needs_consumer(higher))
            coverage_.check(rule::strict_order, host_.ready_since(higher) > time_.now() - 600ms);
}

std::size_t scheduling_rules::used_slot_count(bool with_all_delayed) const {
    std::set<std::size_t> busy;
    std::vector<std::size_t> waiting(queues_.size());
    for (const auto& [which, each] : hand_) {
        const bool came_unasked = each.from.consumer && needs_consumer(each.from.queue);
        if (each.slot)
            busy.insert(*each.slot);
        else if ((each.is_delayed && with_all_delayed) ||
                 (!came_unasked && !each.is_postponed && !queues_[each.from.queue].is_breaker_open))
            ++waiting[each.from.queue];
    }
    std::size_t count = busy.size();
    for (const std::size_t each : waiting)
        count += (each + options_.batch_size - 1) / options_.batch_size;
    return count;
}

bool scheduling_rules::needs_consumer(std::size_t queue) const {
    const auto& traits = host_.traits(queue);
    return traits.expires || traits.has_single_active_consumer ||
           (traits.is_auto_delete && !options_.has_several_queues());
}

bool scheduling_rules::has_consumer(std::size_t queue) const {
    return std::ranges::any_of(consumers_,
                               [queue](const auto& each) { return each.second.queue == queue; });
}

bool scheduling_rules::can_serve(std::size_t queue) const {
    return queues_[queue].is_open && !queues_[queue].has_failures &&
           host_.available_since(queue) <= time_.now();
}

bool scheduling_rules::may_go_back(const held_task& task) const {
    return !is_calm() || time_.now() >= task.came_at + options_.ack_deadline / 2 ||
           may_have_suspects_;
}

bool scheduling_rules::is_polled_at_real_intervals() const {
    return options_.has_several_queues() &&
           options_.polling.idle == tools::scheduling::poll_intervals{}.idle;
}

void check_first_turns(tools::scheduling::scheduler_options options, rule_coverage& coverage) {
    const time_point now{1h};
    options.task_count_max = 1;
    options.prefetch = options.batch_size; // as --max-tasks limits it
    std::vector<std::uint32_t> turns(options.queue_count());
    for (auto left = std::accumulate(options.weights.begin(), options.weights.end(), 0U); left > 0;
         --left, ++options.seed) {
        tools::scheduling::scheduler worker(options);
        for (std::size_t queue = 0; queue < turns.size(); ++queue)
            worker.open_queue(queue, {}, now);
        worker.on_connected(false, now);
        while (const auto next = worker.next_action()) {
            if (const auto* poll = std::get_if<action::poll>(&*next))
                worker.on_polled(poll->queue, tools::queue_counts{.ready = 100}, now);
            if (const auto* fetch = std::get_if<action::fetch>(&*next))
                ++turns[fetch->queue];
        }
    }
    coverage.check(rule::weights, turns == options.weights);
}

} // namespace taskwire::simulation::tasks

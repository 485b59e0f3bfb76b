#include <simulation/tasks/scheduling_rules.hpp>

#include <algorithm>
#include <numeric>
#include <ranges>
#include <string>
#include <utility>
#include <variant>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::origin;
using tools::scheduling::run_status;
using tools::scheduling::saturating_sub;
namespace action = tools::scheduling::action;

namespace {

// The judge has its own limits, so that it notices when one of the scheduler's grows.

/// How many other tasks a search for a redelivery may move to the end of their queue.
constexpr std::size_t search_misses_max = 3;
/// The round trips between a change in the broker and the start of a task.
constexpr int round_trips_max = 6;
/// How long a worker without tasks may leave one in the broker. Each of its up to three queues can
/// hold it up for a second with a request that is not answered.
constexpr auto starvation_time_max = 4s;
/// How long a free permit may go unused: a period of the rate, and a pause between attempts.
constexpr auto permit_time_max = 2s;
/// After a lost connection, a worker leaves the permits to those that reclaim theirs.
constexpr auto reclaim_time = 5s;

} // namespace

scheduling_rules::scheduling_rules(surroundings& all, const task_book& book, const broker& host,
                                   const line& input, shared_limits& limits,
                                   const line* permit_line,
                                   const tools::scheduling::scheduler_options& options)
    : time_(all.time),
      coverage_(all.coverage),
      network_time_(round_trips_max * 2 * all.latency_max),
      book_(book),
      host_(host),
      input_(input),
      limits_(limits),
      permit_line_(permit_line),
      options_(options),
      queues_(options.queue_count()),
      last_held_at_(all.time.now()) {}

// --- inputs

void scheduling_rules::on_delivery(number delivery, const origin& from, const message& content,
                                   bool is_probed, bool is_cancelled) {
    check_starvation(from.queue, content.ready_at);
    queue_state& queue = queues_[from.queue];
    queue.is_empty = false;
    held_task added{.task = content.task,
                    .from = from,
                    .delivered_at = time_.now(),
                    .is_delayed = content.not_before.has_value(),
                    .is_redelivered = content.is_redelivered || !content.lease.empty(),
                    .is_suspect = is_suspect(book_.lost_runs(content.task))};
    if (!from.consumer) {
        added.is_from_search = !is_probed && std::exchange(queue.is_searching, false);
        if (!added.is_redelivered && !content.is_marked && !added.is_delayed && !is_cancelled)
            queue.search_misses_left = saturating_sub(queue.search_misses_left, 1);
    }
    held_.emplace(delivery, added);
    const auto& traits = host_.traits(from.queue);
    if (!is_draining_ && (traits.is_auto_delete || traits.expires))
        coverage_.count(rule::queue_stays);
}

void scheduling_rules::on_poll_answered(std::size_t queue, std::uint32_t ready) {
    queues_[queue].is_empty = ready == 0;
}

void scheduling_rules::on_fetch_answered(const action::fetch& request) {
    if (!request.is_probe)
        queues_[request.queue].is_searching = false;
}

void scheduling_rules::on_run_ended(std::size_t slot, run_status status) {
    if (permit_line_ != nullptr)
        limits_.on_run_ended(permit_line_->session(), slot);
    const auto size = std::ranges::count(held_ | std::views::values, slot, &held_task::slot);
    for (held_task& each : held_ | std::views::values) {
        if (each.slot != slot)
            continue;
        each.is_running = false;
        each.is_refused = status == run_status::not_now;
        if (status != run_status::done && size > 1) // each task of the batch runs again, alone
            each.slot.reset();
    }
}

void scheduling_rules::on_claims_lost(const std::optional<origin>& from) {
    for (held_task& each : held_ | std::views::values)
        if (from.value_or(each.from) == each.from)
            each.is_unsettled = false;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        if (queues_[queue].has_started_task && (!from || from->queue == queue))
            queues_[queue].search_misses_left = search_misses_max;
}

void scheduling_rules::on_queue_open(std::size_t queue, bool is_open) {
    queues_[queue].is_open = is_open;
    queues_[queue].changed_at = time_.now();
}

void scheduling_rules::on_queue_deleted(std::size_t queue) {
    for (held_task& each : held_ | std::views::values)
        if (each.from.queue == queue)
            each.is_unsettled = false;
    on_queue_open(queue, false);
}

void scheduling_rules::on_paused(std::size_t queue, bool is_paused) {
    queues_[queue].is_paused = is_paused;
    queues_[queue].changed_at = time_.now();
    if (is_paused && (must_poll() || options_.batch_size > 1))
        coverage_.count(rule::pause);
}

// --- actions

void scheduling_rules::see(const action::subscribe& request) {
    check(!is_draining_, "a worker that drains starts no consumer");
    consumer_state& consumer = consumers_[request.consumer];
    check(!consumer.is_subscribed, "a consumer is started once");
    consumer = {request.queue, request.prefetch, true};
}

void scheduling_rules::see(const action::cancel& request) {
    consumer_state& consumer = consumers_[request.consumer];
    check(std::exchange(consumer.is_subscribed, false),
          "only a consumer that was started is cancelled");
    const queue_state& queue = queues_[consumer.queue];
    if (!queue.is_open)
        return;
    std::size_t unsettled = 0;
    bool is_working = false;
    for (const held_task& each : held_ | std::views::values) {
        const bool is_own = each.is_unsettled && each.from.consumer == request.consumer;
        unsettled += is_own ? 1 : 0;
        is_working = is_working || (is_own && each.is_running && !each.is_leased);
    }
    const auto& traits = host_.traits(consumer.queue);
    if (!is_draining_ && (traits.is_auto_delete || traits.expires || !traits.is_complete))
        coverage_.check(rule::queue_stays, has_consumer(consumer.queue));
    if (!is_draining_ && !queue.is_breaker_open && !queue.is_paused && !has_suspect())
        coverage_.check(rule::safe_cancel, unsettled >= consumer.prefetch);
    if (traits.has_single_active_consumer)
        coverage_.check(rule::single_active_consumer, !is_working);
}

void scheduling_rules::see(const action::fetch& request) {
    const auto& traits = host_.traits(request.queue);
    queue_state& queue = queues_[request.queue];
    const bool is_search = (permit_line_ != nullptr || is_draining_) &&
                           queue.search_misses_left > 0 && request.count == 1 && !request.is_probe;
    check(!is_draining_ || is_search, "a worker that drains fetches nothing");
    check(!queue.is_paused || is_search, "nothing is fetched from a paused queue");
    check(!traits.has_single_active_consumer, "no fetch bypasses a single active consumer");
    check(request.count == 1 || request.uses_consumer, "basic.get takes one task");
    check(!request.uses_consumer || !traits.is_auto_delete || has_consumer(request.queue),
          "no temporary consumer causes a queue to be deleted");
    check(!request.uses_consumer || !queue.is_empty ||
              (traits.is_complete && options_.retries.lost_run_count_max > 1),
          "no consumer waits at an empty queue if its cancel could delete it or fail a task");
    if (!request.is_probe)
        queue.is_searching = is_search;
}

void scheduling_rules::see(const action::drain& /*notice*/) {
    is_draining_ = true;
    coverage_.count(rule::drain);
}

void scheduling_rules::see(const action::run& request) {
    const held_task& first = held_.at(request.task);
    if (host_.traits(first.from.queue).has_single_active_consumer)
        coverage_.count(rule::single_active_consumer);
    // A task that has a slot already is being retried because its command could not be started.
    if (!first.slot && permit_line_ != nullptr)
        limits_.on_run_started(permit_line_->session(), request.slot);
    queues_[first.from.queue].has_started_task = true;
    for (auto& [delivery, each] : held_) {
        if (each.slot != request.slot || delivery == request.task)
            continue;
        each.leave();
        if (each.has_results && each.is_unsettled && options_.prefetches())
            coverage_.count(rule::kept_without_slot);
    }
    std::vector<number> members = request.batch;
    members.push_back(request.task);
    for (const number each : members) {
        held_task& started = held_.at(each);
        started.is_running = started.has_started = true;
        started.is_suspect = is_suspect(request.lost_runs);
        started.slot = request.slot;
    }
}

void scheduling_rules::see(const action::terminate& request) {
    for (held_task& each : held_ | std::views::values)
        each.is_running = each.is_running && each.slot != request.slot;
}

void scheduling_rules::see(const action::publish& request) {
    held_task& task = held_.at(request.task);
    if (request.message.failure) // also that of a task that fails without a run
        queues_[task.from.queue].has_started_task = true;
    task.has_results = request.message.result != nullptr;
    if (request.message.to != tools::scheduling::destination::work_queue)
        return;
    if (!may_go_back(task))
        coverage_.check(rule::no_copy_back, false);
    task.leave();
}

void scheduling_rules::see(const action::settle& request) {
    held_.at(request.delivery).is_unsettled = false;
}

void scheduling_rules::see(const action::lease& request) {
    held_.at(request.task).is_leased = true;
}

void scheduling_rules::see(const action::forget& request) {
    const auto forgotten = held_.extract(request.delivery);
    if (!forgotten)
        return;
    const held_task& task = forgotten.mapped();
    if (!may_go_back(task))
        coverage_.count(rule::no_copy_back);
    if (task.is_suspect && task.is_waiting()) // it may have been dropped without a run
        queues_[task.from.queue].has_started_task = true;
    last_held_at_ = time_.now();
}

void scheduling_rules::see(const tools::scheduling::task_event& event) {
    using enum tools::scheduling::event_kind;
    if (event.kind != runs_already && event.kind != known_as_done)
        return;
    for (held_task& each : held_ | std::views::values | std::views::reverse) {
        if (each.is_waiting() && std::to_string(each.task) == event.task_id) {
            each.is_recognized = true;
            return;
        }
    }
}

// --- starvation

void scheduling_rules::on_quiet() const {
    for (std::size_t queue = 0; queue < queues_.size() && held_.empty(); ++queue)
        check_starvation(queue, host_.ready_since(queue));
}

/// Judges only a worker that holds no task, because that worker certainly has room.
void scheduling_rules::check_starvation(std::size_t queue, time_point ready_at) const {
    const queue_state& state = queues_[queue];
    if (!held_.empty() || is_draining_ || !state.is_open || state.is_paused ||
        state.is_breaker_open)
        return;
    if (host_.traits(queue).has_single_active_consumer) // another worker may have the active one
        ready_at = std::max(ready_at, host_.sole_consumer_since(queue));
    const auto rate_time = options_.rate.interval * static_cast<std::int64_t>(options_.batch_size);
    const time_point since =
        std::max({ready_at, last_held_at_ + rate_time, state.changed_at,
                  host_.available_since(queue), input_.usable_since(), permitted_since()});
    if (since > time_.now())
        return;
    const bool polls = must_poll() || options_.batch_size > 1;
    const duration limit = starvation_time_max + network_time_ + options_.batch_wait +
                           (polls ? options_.polling.idle : 0ms) +
                           (permit_time_max + network_time_) * std::ssize(options_.shared_limits);
    coverage_.check(rule::no_starvation, time_.now() <= since + limit);
    if (permit_line_ != nullptr)
        coverage_.count(rule::no_starvation_shared_limit);
    if (options_.has_several_queues() && !is_pinned(queue) &&
        options_.polling.idle == tools::scheduling::poll_intervals{}.idle)
        coverage_.count(rule::no_starvation_real_polling);
}

time_point scheduling_rules::permitted_since() const {
    if (permit_line_ == nullptr)
        return {};
    if (!permit_line_->is_intact())
        return never;
    return std::max(limits_.uncontested_since(permit_line_->session()),
                    permit_line_->usable_since() + reclaim_time);
}

// --- state

std::size_t scheduling_rules::consumer_count() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(consumers_ | std::views::values, &consumer_state::is_subscribed));
}

bool scheduling_rules::has_pinned_consumer_beside_lease() const {
    return std::ranges::any_of(held_ | std::views::values, [this](const held_task& each) {
        return each.is_leased && each.from.consumer && is_pinned(each.from.queue) &&
               has_consumer(each.from.queue);
    });
}

bool scheduling_rules::is_suspect(std::uint64_t crash_count) const {
    return crash_count > 0 && crash_count + (options_.isolates_suspects ? 1 : 0) >=
                                  options_.retries.lost_run_count_max;
}

bool scheduling_rules::has_suspect() const {
    return std::ranges::any_of(held_ | std::views::values, [](const held_task& each) {
        return each.is_suspect && !each.is_recognized;
    });
}

/// A redelivered task may be copied back to record its crash, and any waiting task to let a suspect
/// run alone.
bool scheduling_rules::may_go_back(const held_task& task) const {
    const queue_state& queue = queues_[task.from.queue];
    const bool is_overdue = time_.now() >= task.delivered_at + options_.ack_deadline * 4 / 5;
    // A delayed task that becomes due during a search counts as one of the search's misses.
    const bool is_miss = task.is_from_search || (task.is_delayed && queue.is_searching);
    return is_draining_ || is_overdue || task.is_refused || (!task.slot && has_suspect()) ||
           (!task.has_started && (task.is_redelivered || is_miss || queue.is_paused));
}

bool scheduling_rules::is_pinned(std::size_t queue) const {
    const auto& traits = host_.traits(queue);
    return traits.expires || traits.has_single_active_consumer ||
           ((traits.is_auto_delete || !traits.is_complete) && !must_poll());
}

bool scheduling_rules::has_consumer(std::size_t queue) const {
    return std::ranges::any_of(consumers_, [queue](const auto& each) {
        return each.second.is_subscribed && each.second.queue == queue;
    });
}

// --- weights

void check_first_turns(tools::scheduling::scheduler_options options, rule_coverage& coverage) {
    const time_point now{1h};
    options.shared_limits.clear();
    options.task_count_max = 1;
    options.prefetch = options.batch_size; // as --max-tasks limits it
    std::vector<std::uint32_t> turns(options.queue_count());
    for (auto left = std::accumulate(options.weights.begin(), options.weights.end(), 0U); left > 0;
         --left, ++options.seed) {
        tools::scheduling::scheduler worker(options);
        for (std::size_t queue = 0; queue < turns.size(); ++queue)
            worker.open_queue(queue, {}, now);
        worker.on_connected({}, now);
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

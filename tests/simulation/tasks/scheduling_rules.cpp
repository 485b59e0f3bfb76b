#include <simulation/tasks/scheduling_rules.hpp>

#include <algorithm>
#include <ranges>
#include <set>
#include <string>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::origin;
using tools::scheduling::run_status;
using tools::scheduling::saturating_sub;
namespace action = tools::scheduling::action;

namespace {

// The judge has its own limits, so that it notices when one of the scheduler's grows.

/// The other queues do not wait for one that answers more slowly.
constexpr auto slow_answer = 200ms;
/// How long a task may await the confirms of its results without a slot.
constexpr auto unconfirmed_time_max = 200ms;
/// A search for a redelivery may move so many other tasks to the end of their queue.
constexpr std::size_t search_misses_max = 3;
/// The round trips between a change in the broker and the start of a task.
constexpr int round_trips_max = 6;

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
      active_at_(all.time.now()) {}

// --- inputs

void scheduling_rules::on_delivery(number which, const origin& from, const message& what,
                                   bool is_probed) {
    check_idle_slots();
    if (has_unreserved_slot())
        check_ready_task(from.queue, what.ready_at);

    queue_state& queue = queues_[from.queue];
    pending_fetch& fetch = is_probed ? queue.probe : queue.fetch;
    queue.is_empty = false;
    const bool is_redelivered = what.is_redelivered || !what.lease.empty();
    const bool fits_batch = what.attempt == 1 && !is_redelivered && !what.is_marked &&
                            !what.not_before && book_.plan(what.task).fits_batch;
    held_task added{.task = what.task,
                    .from = from,
                    .came_at = time_.now(),
                    .asked_at = fetch.sent_at,
                    .is_delayed = what.not_before.has_value(),
                    .is_probed = is_probed,
                    .is_redelivered = is_redelivered,
                    .is_suspect = is_suspect(book_.lost_runs(what.task)),
                    .is_unplanned = options_.batch_size > 1 && !fits_batch};
    if (from.consumer) {
        consumer_state& consumer = consumers_.at(*from.consumer);
        added.asked_at = consumer.credited_at;
        added.is_unplanned |= consumer.regained_credit > 0 || !consumer.is_subscribed;
        consumer.regained_credit = saturating_sub(consumer.regained_credit, 1);
    } else {
        // A fetch keeps its slot only for a while, and only as long as its queue is served.
        added.is_unplanned |= time_.now() >= added.asked_at + fetch_timeout ||
                              queue.changed_at > added.asked_at || fetch.credit == 0 ||
                              fetch.is_search;
        added.is_from_search = fetch.is_search;
        fetch.credit = saturating_sub(fetch.credit, 1);
        if (!is_redelivered && !what.is_marked && !added.is_delayed)
            queue.search_misses_left = saturating_sub(queue.search_misses_left, 1);
    }
    hand_.emplace(which, added);
    if (!added.is_unplanned && !came_unasked(added))
        check_room(added);
    const auto& traits = host_.traits(from.queue);
    if (!is_draining_ && (traits.is_auto_delete || traits.expires))
        coverage_.count(rule::queue_stays);
    active_at_ = time_.now();
}

void scheduling_rules::on_poll_answered(std::size_t queue, std::uint32_t ready) {
    queue_state& of = queues_[queue];
    of.is_empty = ready == 0;
    of.is_slow = time_.now() - std::exchange(of.polled_at, never) > slow_answer;
}

void scheduling_rules::on_fetch_answered(const action::fetch& request) {
    queue_state& queue = queues_[request.queue];
    (request.is_probe ? queue.probe : queue.fetch).credit = 0;
    if (request.is_probe)
        queue.probe_ends_at = std::min(queue.probe_ends_at, time_.now());
}

void scheduling_rules::on_result_refused(number which) {
    held_task& task = hand_.at(which);
    task.held_up_at = std::min(task.held_up_at, time_.now());
}

void scheduling_rules::on_receipt(number which, bool is_answered) {
    if (awaited_probe_receipts_.erase(which) > 0 && !is_answered)
        active_at_ = time_.now();
}

void scheduling_rules::on_run_ended(std::size_t slot, run_status status) {
    if (permit_line_ != nullptr)
        limits_.on_run_ended(permit_line_->session(), slot);
    check_idle_slots();
    const auto size =
        std::ranges::count(hand_, slot, [](const auto& each) { return each.second.slot; });
    for (auto& [which, each] : hand_) {
        if (each.slot != slot)
            continue;
        each.is_running = false;
        each.is_refused = status == run_status::not_now;
        if (status != run_status::done && size > 1) { // each task runs again, alone
            each.slot.reset();
            each.is_unplanned = true;
            each.has_left_batch = status == run_status::start_again; // amid planned actions
        }
    }
    active_at_ = time_.now();
}

void scheduling_rules::on_claims_lost(const std::optional<origin>& from) {
    for (auto& [which, each] : hand_) {
        if (from.value_or(each.from) != each.from || !std::exchange(each.is_unsettled, false))
            continue;
        if (each.from.consumer)
            ++consumers_.at(*each.from.consumer).regained_credit;
    }
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        if (queues_[queue].has_started_task && (!from || from->queue == queue))
            queues_[queue].search_misses_left = search_misses_max;
    active_at_ = time_.now();
}

void scheduling_rules::on_queue_open(std::size_t queue, bool is_open) {
    queues_[queue].is_open = is_open;
    queues_[queue].changed_at = time_.now();
}

void scheduling_rules::on_queue_deleted(std::size_t queue) {
    for (auto& [which, each] : hand_)
        if (each.from.queue == queue) {
            each.is_unsettled = false;
            each.has_outlived_share =
                each.from.consumer && options_.has_several_queues() && !is_pinned(queue);
        }
    on_queue_open(queue, false);
}

void scheduling_rules::on_paused(std::size_t queue, bool is_paused) {
    queues_[queue].is_paused = is_paused;
    queues_[queue].changed_at = time_.now();
    if (is_paused) // the fetches give up their slots, even if a resume follows at once
        queues_[queue].fetch.credit = queues_[queue].probe.credit = 0;
    if (is_paused && (must_poll() || options_.batch_size > 1))
        coverage_.count(rule::pause);
}

void scheduling_rules::on_breaker(std::size_t queue, std::uint64_t failure_count) {
    if (std::exchange(queues_[queue].failure_count, failure_count) != failure_count)
        queues_[queue].changed_at = time_.now();
}

// --- actions

void scheduling_rules::see(const action::subscribe& what) {
    check(!is_draining_, "a worker that drains starts no consumer");
    consumer_state& consumer = consumers_[what.consumer];
    check(!consumer.is_subscribed, "a consumer is started once");
    if (holds([&what](const held_task& each) { return each.from.consumer == what.consumer; }))
        active_at_ = time_.now(); // it had to wait for that task, whose acknowledgement follows
    consumer = {what.queue, what.prefetch, true, time_.now()};
    // Only a single queue has several consumers, and only one of those can be pinned.
    has_new_credit_ |= !is_pinned(what.queue) || consumer_count() > queues_.size();
}

void scheduling_rules::see(const action::cancel& what) {
    consumer_state& consumer = consumers_[what.consumer];
    check(std::exchange(consumer.is_subscribed, false),
          "only a consumer that was started is cancelled");
    const std::size_t queue = consumer.queue;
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
    if (!is_draining_ && (traits.is_auto_delete || traits.expires || !traits.is_complete))
        coverage_.check(rule::queue_stays, has_consumer(queue));
    if (!is_draining_ && !is_breaker_open(queue) && !queues_[queue].is_paused && !has_suspect())
        coverage_.check(rule::safe_cancel, unsettled >= consumer.prefetch);
    if (traits.has_single_active_consumer)
        coverage_.check(rule::single_active_consumer, !is_working);
}

void scheduling_rules::see(const action::poll& what) {
    queues_[what.queue].polled_at = time_.now();
}

void scheduling_rules::see(const action::fetch& what) {
    const auto& traits = host_.traits(what.queue);
    queue_state& queue = queues_[what.queue];
    const bool is_search = (permit_line_ != nullptr || is_draining_) &&
                           queue.search_misses_left > 0 && what.count == 1 && !what.is_probe;
    check(!is_draining_ || is_search, "a worker that drains fetches nothing");
    check(!queue.is_paused || is_search, "nothing is fetched from a paused queue");
    check(!traits.has_single_active_consumer, "no fetch bypasses a single active consumer");
    check(what.count == 1 || what.uses_consumer, "basic.get takes one task");
    check(!what.uses_consumer || !traits.is_auto_delete || has_consumer(what.queue),
          "no temporary consumer causes a queue to be deleted");
    check(!what.uses_consumer || !queue.is_empty ||
              (traits.is_complete && options_.retries.lost_run_count_max > 1),
          "no consumer waits at an empty queue if its cancel could delete it or fail a task");
    pending_fetch& fetch = what.is_probe ? queue.probe : queue.fetch;
    fetch = {time_.now(), what.count, is_search};
    has_new_credit_ |= !is_search;
    if (what.is_probe) {
        queue.probe_ends_at = time_.now() + fetch_timeout;
        return;
    }
    const bool fills_batch = options_.batch_size > 1 && holds([&what](const held_task& each) {
                                 return each.from.queue == what.queue && each.is_waiting();
                             });
    if (!fills_batch && !is_search)
        check_strict_order(what.queue);
}

void scheduling_rules::see(const action::drain& /*what*/) {
    is_draining_ = true;
    coverage_.count(rule::drain);
}

void scheduling_rules::see(const action::run& what) {
    const held_task& first = hand_.at(what.task);
    check_start(first);
    if (host_.traits(first.from.queue).has_single_active_consumer)
        coverage_.count(rule::single_active_consumer);
    if (!first.slot) { // else its command could not be started, and is tried again
        check_held_up_results();
        rate_used_until_ = std::max(rate_used_until_, time_.now()) +
                           options_.rate.interval * (std::ssize(what.batch) + 1);
        if (permit_line_ != nullptr)
            limits_.on_run_started(permit_line_->session(), what.slot);
    }
    queues_[first.from.queue].has_started_task = true;
    expects_suspects_ = is_suspect(what.lost_runs);
    for (auto& [which, each] : hand_) {
        if (each.slot != what.slot || which == what.task)
            continue;
        each.leave();
        if (each.has_results && each.is_unsettled && options_.prefetches())
            coverage_.count(rule::kept_without_slot);
    }
    std::vector<number> members = what.batch;
    members.push_back(what.task);
    const bool is_unplanned =
        std::ranges::any_of(members, [this](number each) { return hand_.at(each).is_unplanned; });
    // A task that came unasked waits for no turn in a drain, if it has to run alone, or if it can
    // use the slot that a delayed task of its queue has reserved.
    const bool skips_turn =
        is_draining_ || expects_suspects_ || holds([&first](const held_task& each) {
            return each.from.queue == first.from.queue && !each.from.consumer && each.is_delayed &&
                   each.is_waiting();
        });
    for (const number each : members) {
        held_task& started = hand_.at(each);
        started_count_ += started.started_at == never ? 1 : 0;
        started.is_running = true;
        started.is_over = false; // that was another copy of the task
        started.is_suspect = expects_suspects_;
        started.slot = what.slot;
        started.started_at = time_.now();
        started.is_unplanned = is_unplanned || (skips_turn && came_unasked(started));
        if (started.is_unplanned)
            unplanned_start_at_ = time_.now();
    }
    if (has_new_credit_ && options_.batch_size > 1)
        for (auto& [which, each] : hand_)
            each.has_left_batch |=
                each.from.queue == first.from.queue && each.is_waiting() && each.is_unplanned;
    active_at_ = started_at_ = time_.now();
}

void scheduling_rules::see(const action::terminate& what) {
    for (auto& [which, each] : hand_)
        each.is_running = each.is_running && each.slot != what.slot;
}

void scheduling_rules::see(const action::publish& what) {
    held_task& task = hand_.at(what.task);
    task.is_over |= task.is_waiting() && what.message.failure; // by its crashes, without a run
    queues_[task.from.queue].has_started_task |= task.is_over;
    task.has_results = what.message.result != nullptr;
    if (task.has_results && options_.prefetches())
        task.held_up_at = std::min(task.held_up_at, time_.now() + unconfirmed_time_max);
    if (what.message.to != tools::scheduling::destination::work_queue)
        return;
    if (!may_go_back(task))
        coverage_.check(rule::no_copy_back, false);
    task.leave();
    active_at_ = time_.now();
}

void scheduling_rules::see(const action::settle& what) {
    held_task& task = hand_.at(what.delivery);
    const bool was_unsettled = std::exchange(task.is_unsettled, false);
    if (task.is_probed && what.reports_received)
        awaited_probe_receipts_.insert(what.delivery);
    if (!task.from.consumer)
        return;
    consumer_state& consumer = consumers_.at(*task.from.consumer);
    consumer.credited_at = time_.now();
    has_new_credit_ |= was_unsettled && consumer.is_subscribed && !is_pinned(consumer.queue);
}

void scheduling_rules::see(const action::forget& what) {
    const auto forgotten = hand_.extract(what.delivery);
    if (!forgotten)
        return;
    const held_task& task = forgotten.mapped();
    if (!may_go_back(task))
        coverage_.count(rule::no_copy_back);
    if (task.is_suspect && task.is_waiting()) { // it may have failed, which counts as a start
        ++started_count_;
        queues_[task.from.queue].has_started_task = true;
        started_at_ = unplanned_start_at_ = time_.now();
        expects_suspects_ = options_.isolates_suspects;
    }
    active_at_ = time_.now();
}

void scheduling_rules::see(const tools::scheduling::task_event& event) {
    using enum tools::scheduling::event_kind;
    if (event.kind == over)
        for (auto& [which, each] : hand_)
            each.is_over |= (each.slot || each.held_up_at != never ||
                             (each.is_suspect && !event.task_id.empty())) &&
                            !each.is_running &&
                            (event.task_id.empty() || std::to_string(each.task) == event.task_id);
    if (event.kind != runs_already && event.kind != known_as_done)
        return;
    for (auto& [which, each] : std::views::reverse(hand_)) {
        if (each.is_waiting() && std::to_string(each.task) == event.task_id) {
            each.is_recognized = true;
            return;
        }
    }
}

void scheduling_rules::on_quiet() {
    check_idle_slots();
    const bool is_isolating = has_suspect();
    const bool may_lack_permit =
        permit_line_ != nullptr && permit_line_->usable_since() > time_.now() - fetch_timeout;
    for (auto& [which, each] : hand_) {
        const bool is_held_up = is_isolating || may_lack_permit || !is_served(each.from.queue);
        each.is_unplanned |= each.is_waiting() && is_held_up;
    }
}

std::size_t scheduling_rules::consumer_count() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(consumers_ | std::views::values, &consumer_state::is_subscribed));
}

bool scheduling_rules::has_pinned_consumer_beside_lease() const {
    return holds([this](const held_task& each) {
        return each.is_leased && came_unasked(each) && has_consumer(each.from.queue);
    });
}

// --- state

bool scheduling_rules::holds(const task_filter& is_wanted) const {
    return std::ranges::any_of(hand_ | std::views::values, is_wanted);
}

std::size_t scheduling_rules::used_slot_count(const task_filter& counts) const {
    std::set<std::size_t> busy;
    std::vector<std::size_t> waiting(queues_.size());
    for (const auto& [which, each] : hand_) {
        if (!counts(each))
            continue;
        if (each.slot)
            busy.insert(*each.slot);
        else
            ++waiting[each.from.queue];
    }
    std::size_t count = busy.size();
    for (const std::size_t each : waiting)
        count += (each + options_.batch_size - 1) / options_.batch_size;
    return count;
}

bool scheduling_rules::is_suspect(std::uint64_t crash_count) const {
    return crash_count > 0 && crash_count + (options_.isolates_suspects ? 1 : 0) >=
                                  options_.retries.lost_run_count_max;
}

bool scheduling_rules::has_suspect() const {
    return holds([](const held_task& each) { return each.is_suspect && !each.is_recognized; });
}

/// A copy records the crash of a redelivered task, and a suspect clears the worker of other tasks.
bool scheduling_rules::may_go_back(const held_task& task) const {
    const bool is_overdue = time_.now() >= task.came_at + options_.ack_deadline * 4 / 5;
    const bool has_started = task.started_at != never;
    // A delayed task that becomes due during a search counts as one of its misses.
    const pending_fetch& fetch = queues_[task.from.queue].fetch;
    const bool is_miss =
        task.is_from_search || (task.is_delayed && fetch.is_search && fetch.credit > 0);
    return is_draining_ || is_overdue || task.is_refused || (!task.slot && has_suspect()) ||
           (!has_started && (task.is_redelivered || is_miss || queues_[task.from.queue].is_paused));
}

bool scheduling_rules::is_pinned(std::size_t queue) const {
    const auto& traits = host_.traits(queue);
    return traits.expires || traits.has_single_active_consumer ||
           ((traits.is_auto_delete || !traits.is_complete) && !must_poll());
}

bool scheduling_rules::came_unasked(const held_task& task) const {
    return task.from.consumer && is_pinned(task.from.queue);
}

bool scheduling_rules::has_consumer(std::size_t queue) const {
    return std::ranges::any_of(consumers_, [queue](const auto& each) {
        return each.second.is_subscribed && each.second.queue == queue;
    });
}

bool scheduling_rules::is_breaker_open(std::size_t queue) const {
    const std::uint64_t failure_count = queues_[queue].failure_count;
    return failure_count > 0 && failure_count >= options_.breaker_threshold;
}

/// After a failure, the breaker allows only as many tasks as may still fail before it opens.
bool scheduling_rules::is_served(std::size_t queue) const {
    const queue_state& of = queues_[queue];
    if (of.is_paused)
        return false;
    if (of.failure_count == 0)
        return true;
    const auto held =
        std::ranges::count(hand_, queue, [](const auto& each) { return each.second.from.queue; });
    return of.failure_count + static_cast<std::uint64_t>(held) < options_.breaker_threshold;
}

time_point scheduling_rules::served_since(std::size_t queue) const {
    if (!queues_[queue].is_open || !is_served(queue))
        return never;
    const time_point relieved_at = queues_[queue].failure_count > 0 ? active_at_ : time_point{};
    return std::max({queues_[queue].changed_at, relieved_at, host_.available_since(queue),
                     input_.usable_since()});
}

} // namespace taskwire::simulation::tasks

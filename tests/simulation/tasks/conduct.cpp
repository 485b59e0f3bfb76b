#include <simulation/tasks/conduct.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::destination;
using tools::scheduling::origin;
using tools::scheduling::run_status;
namespace action = tools::scheduling::action;

void conduct::on_delivery(number which, const origin& from, const message& what, bool is_probed) {
    delivered added{what, from, book_.plan(what.task).has_id && !is_probed};
    expect_recognition(added, is_probed);
    hand_.emplace(which, added);
}

/// The worker does not recognize a redelivery before it knows that the last delivery is lost: a
/// timeout may close a channel unnoticed, and a probe may overtake the news of a lost connection.
/// Nor can it tell two copies of one attempt apart.
void conduct::expect_recognition(delivered& added, bool is_probed) {
    const message& what = added.what;
    const auto done = done_.extract(what.task);
    added.is_done = done && done.mapped().copy == what.copy && !what.has_timed_out && !is_probed &&
                    !is_draining_ && time_.now() <= done.mapped().at + 5min;
    if (added.is_done)
        coverage_.count(rule::knows_done_task);
    for (auto& [which, each] : hand_) {
        if (each.what.task != what.task || each.what.attempt != what.attempt)
            continue;
        if (each.what.copy != what.copy || each.is_open || what.has_timed_out)
            each.is_recognizable = added.is_recognizable = false;
        each.is_recognizable = each.is_recognizable && added.is_recognizable;
        added.is_running |= each.is_recognizable && each.slot && !each.is_terminated;
    }
    if (added.is_running)
        coverage_.count(rule::knows_running_task);
}

void conduct::on_run_ended(std::size_t slot, const tools::scheduling::run_result& how) {
    const bool asks_for_end = how.status == run_status::done_then_drain;
    for (auto& [which, known] : hand_) {
        if (known.slot != slot)
            continue;
        known.slot.reset();
        known.has_stumbled = how.status == run_status::start_again && !known.is_in_batch;
        has_left_work_ |=
            known.is_terminated && is_stopped_ && !known.is_deleted && !known.is_cancelled;
        if (known.is_terminated)
            continue;
        is_end_asked_ = is_end_asked_ || asks_for_end;
        if (how.status == run_status::done || (asks_for_end && !known.is_in_batch)) {
            if (known.is_recognizable)
                done_[known.what.task] = {known.what.copy, time_.now()};
            queues_[known.from.queue].failure_count = 0;
        }
    }
}

void conduct::on_copied(number task, bool is_kept) {
    hand_.at(task).has_copy = is_kept;
}

void conduct::on_loss(const std::optional<origin>& channel) {
    for (auto& [which, each] : hand_) {
        if (!each.is_open || channel.value_or(each.from) != each.from)
            continue;
        each.is_open = false;
        each.lost_at = time_.now();
        each.has_timed_out = channel.has_value();
        const bool is_unwanted = options_.kills_on_loss || !book_.plan(each.what.task).has_id;
        each.must_end = each.slot && (channel || (is_unwanted && !each.is_deleted));
    }
    for (const auto& [which, each] : hand_)
        if (each.slot && !may_terminate(each))
            coverage_.count(rule::runs_on);
}

/// Nobody else can get its tasks.
void conduct::on_deleted(std::size_t queue) {
    for (auto& [which, each] : hand_) {
        each.is_deleted = each.is_deleted || each.from.queue == queue;
        if (each.is_deleted && std::exchange(each.is_open, false))
            each.lost_at = time_.now();
    }
}

void conduct::on_cancel_request(number task, bool is_accepted) {
    delivered& known = hand_.at(task);
    const bool is_running = known.slot && !known.is_terminated;
    const bool is_prefetched = !known.is_counted && !known.has_published;
    check(is_accepted || known.is_cancelled || (!is_running && !is_prefetched),
          "a task that runs or is prefetched can be cancelled");
    known.is_cancelled |= is_accepted;
    if (is_accepted && is_running)
        coverage_.count(rule::cancel_terminates);
    if (is_accepted && !is_running)
        coverage_.count(rule::cancel_prevents_start);
}

/// A cancelled task goes back to its queue only if the worker is out of time, or if a fault keeps
/// the task out of the failed queue.
void conduct::judge_cancelled(const delivered& known,
                              const tools::scheduling::outgoing& sent) const {
    if (sent.to == destination::work_queue) {
        return check(end_.may_give_up() || book_.has_met_fault(known.what.task),
                     "a cancelled task is not handed back");
    }
    const bool is_copy =
        sent.to == destination::failed_queue && sent.failure && sent.failure->error == "cancelled";
    const bool is_reply = sent.to == destination::reply_queue && sent.result->error == "cancelled";
    check(is_copy || is_reply,
          "the failed queue and the producer get the error of a cancelled task");
}

/// True if the worker is out of time, or the task of this delivery is cancelled or will run
/// elsewhere.
bool conduct::may_terminate(const delivered& running) const {
    const std::uint32_t task = running.what.task;
    const bool is_unwanted = options_.kills_on_loss || !book_.plan(task).has_id;
    return end_.may_give_up() || running.is_cancelled || (is_unwanted && !running.is_open) ||
           std::ranges::any_of(hand_, [task](const auto& each) {
               return each.second.what.task == task && each.second.has_timed_out;
           });
}

bool conduct::is_any_breaker_open() const {
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        if (is_breaker_open(queue))
            return true;
    return false;
}

void conduct::see(const action::run& what) {
    std::vector<number> members = what.batch;
    members.push_back(what.task);
    const delivered& first = hand_.at(what.task);
    check(members.size() <= options_.batch_size, "no batch is larger than was asked for");
    check(what.slot < options_.slot_count, "there are no more slots than were asked for");
    if (!first.has_stumbled)
        judge_rate(members.size());
    for (const number each : members) {
        const delivered& known = hand_.at(each);
        const bool is_fresh = !known.is_counted && known.what.attempt == 1 &&
                              !known.what.is_redelivered && !known.what.is_marked;
        check(what.batch.empty() || (is_fresh && book_.plan(known.what.task).fits_batch &&
                                     known.from.queue == first.from.queue),
              "a batch has only fresh tasks of one queue");
        check(!known.is_in_batch || what.is_again, "a task of a failed batch may have run");
        see_begin(each, what);
    }
    for (const number each : members) {
        hand_.at(each).slot = what.slot;
        hand_.at(each).is_in_batch = !what.batch.empty();
    }
}

/// The first task of a batch keeps the rate; the others make later ones wait.
void conduct::judge_rate(std::size_t count) {
    auto since = std::ssize(begins_);
    for (const time_point each : begins_)
        check(options_.rate.interval * (since-- + 1 - options_.rate.burst) <= time_.now() - each,
              "tasks begin no faster than the rate and its burst allow");
    used_at_ = time_.now();
    begins_.insert(begins_.end(), count, time_.now());
}

void conduct::see_begin(number task_number, const action::run& what) {
    delivered& known = hand_.at(task_number);
    const auto limit = options_.retries.lost_run_count_max;
    const bool is_new = !std::exchange(known.is_counted, true);
    check(!is_stopped_, "no task begins after a stop");
    if (known.is_cancelled)
        coverage_.check(rule::cancel_prevents_start, false);
    check(!is_new || !queues_[known.from.queue].is_paused, "no task of a paused queue begins");
    check(!is_new || known.is_open, "no task begins that the broker has taken back");
    check(!is_new || ++task_count_ <= options_.task_count_max.value_or(UINT64_MAX),
          "no more tasks begin than were asked for");
    check(!is_new || !is_breaker_open(known.from.queue) ||
              time_.now() >= queues_[known.from.queue].failed_at + 1s,
          "an open breaker pauses");
    check(what.lost_runs < limit, "a task that has lost all its runs gets no more");
    check(!known.is_done, "a worker knows a task that it has done lately");
    check(!known.is_running, "a worker knows a task that it runs");
    check(!is_new || !is_end_asked_, "no task begins after a command has asked for the end");
    for (const auto& [which, each] : hand_) {
        if (!each.slot)
            continue;
        check(each.slot != what.slot, "a slot has one task at a time");
        check(!is_new || what.lost_runs == 0 || what.lost_runs + 1 < limit ||
                  !options_.isolates_suspects,
              "a task begins its last chance alone");
    }
    known.is_terminated = false;
}

void conduct::see(const action::terminate& what) {
    bool is_running = false;
    bool has_reason = false; // one task is enough for a batch
    for (auto& [which, known] : hand_) {
        if (known.slot != what.slot)
            continue;
        is_running = !std::exchange(known.is_terminated, true);
        has_reason = has_reason || may_terminate(known);
    }
    check(is_running, "a command is terminated once, while it runs");
    check(has_reason, "a command runs on while its task can be known again");
}

void conduct::see(const action::settle& what) {
    delivered& known = hand_.at(what.delivery);
    // A settlement that was held back goes out, and fails, as soon as its channel is lost.
    const bool may_await_cancel =
        queues_[0].is_paused || time_.now() <= std::max(queues_[0].resumed_at, cancelled_at_) + 2s;
    const bool may_be_held_back = (is_draining_ || may_await_cancel || options_.prefetches()) &&
                                  std::exchange(known.lost_at, never) == time_.now();
    check(std::exchange(known.is_open, false) || may_be_held_back,
          "a delivery is settled once, while its channel lives");
    known.must_end = known.must_end && !may_be_held_back; // only once that failure is reported
    check(!known.slot || options_.long_runs == tools::scheduling::long_run_policy::lease,
          "only a lease lets a task be acknowledged before its run has ended");
    check(!what.requeues || !known.has_copy, "a task whose copy is kept is not requeued");
}

void conduct::see(const action::publish& request) {
    const tools::scheduling::outgoing& what = request.message;
    delivered& known = hand_.at(request.task);
    known.has_copy = known.has_copy && !what.result; // without its reply it must run again
    known.has_published = true;
    const message& task = known.what;
    if (what.to == destination::work_queue)
        check(what.ran_for || !task.is_redelivered, "a task that may have run says so");
    if (known.is_cancelled)
        return judge_cancelled(known, what);
    check(!what.failure || what.failure->error != "cancelled", "only selected tasks are cancelled");
    if (what.failure && !known.is_counted)
        used_at_ = time_.now();
    check(!what.failure || !known.is_in_batch, "a batch costs no task an attempt");
    const task_plan& plan = book_.plan(task.task);
    if (!what.failure || what.lost_runs >= options_.retries.lost_run_count_max)
        return;
    if (what.failure->error.starts_with("unfit")) {
        check(plan.is_reply_refused && what.to == destination::failed_queue,
              "only a refused reply fails a task that has succeeded");
        return;
    }
    const auto& times = options_.retries.delays.times;
    check(task.attempt <= plan.failure_count, "only its own command fails a task");
    check((what.to == destination::failed_queue) ==
              (plan.exit_status == 65 || task.attempt > times.size() || known.lacks_retry_queue),
          "a task is kept after its last attempt, and not before");
    if (what.retry_in)
        check(what.retry_queue == times[task.attempt - 1] && *what.retry_in <= what.retry_queue &&
                  *what.retry_in >= what.retry_queue * 9 / 10,
              "each attempt has its delay, less some jitter");
}

void conduct::see(const tools::scheduling::task_event& event) {
    using kind = tools::scheduling::event_kind;
    const bool is_crash = event.error.starts_with("crash");
    if (event.kind == kind::dropped && is_crash)
        used_at_ = time_.now();
    const bool is_given_up = event.kind == kind::killed_on_loss ||
                             (event.kind == kind::over && !is_finished(event.end.outcome));
    if (is_given_up && !event.task_id.empty()) {
        const auto task = static_cast<std::uint32_t>(std::stoul(event.task_id));
        if (book_.plan(task).wants_reply || book_.plan(task).chained_count > 0)
            done_.erase(task); // its results are not confirmed, so it has to run again
    }
    if (event.error == "cancelled") // the breaker ignores it
        return;
    const bool is_retried = event.kind == kind::retried;
    const bool counts =
        options_.counts_every_failure
            ? is_retried || ((event.kind == kind::kept || event.kind == kind::dropped) && !is_crash)
            : is_retried && event.count == 2 && event.exit_status != 75;
    if (!counts)
        return;
    queue_state& of = queues_[event.queue.value_or(0)];
    ++of.failure_count;
    of.failed_at = time_.now();
}

/// The breaker's pause grows only while new tasks fail. So behind others that fail, a new one waits
/// for the first pause at most.
void conduct::on_quiet(bool takes_tasks) const {
    for (const auto& [which, each] : hand_)
        check(!each.must_end || each.is_terminated, "a command ends whose task will run elsewhere");
    for (const auto& [which, each] : hand_)
        check(!each.slot || each.is_terminated || !end_.must_give_up(),
              "a worker that is out of time terminates its commands");
    for (const auto& [which, each] : hand_)
        if (each.is_cancelled && each.slot)
            coverage_.check(rule::cancel_terminates, each.is_terminated);
    check(is_draining_ || !is_end_asked_, "a command can ask for the end");
    const auto pause = queues_[0].failure_count == options_.breaker_threshold ? 1s : 10s;
    // A task that is kept for its crashes uses the rate, too, though nothing runs.
    const bool may_pause =
        queues_[0].is_paused ||
        (is_breaker_open(0) && time_.now() < queues_[0].failed_at + pause) ||
        time_.now() < used_at_ + options_.rate.interval * std::int64_t(options_.batch_size);
    check(takes_tasks || !hand_.empty() || is_draining_ || may_pause,
          "no fresh task waits behind failing ones for longer than the breaker's pause");
}

void conduct::on_rest(bool takes_tasks) const {
    check(hand_.empty(), "a worker forgets what it has settled");
    check(takes_tasks, "an idle worker takes tasks");
    check(task_count_ < options_.task_count_max.value_or(UINT64_MAX),
          "a worker ends after its last task");
}

void conduct::on_exit() const {
    check(hand_.empty(), "a worker ends with empty hands");
}

} // namespace taskwire::simulation::tasks

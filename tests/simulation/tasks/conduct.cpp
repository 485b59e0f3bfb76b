#include <simulation/tasks/conduct.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::verdict;
namespace order = tools::scheduling::order;

void conduct::on_delivery(number which, std::size_t channel, const message& what) {
    hand_.emplace(which, delivered{what, channel, time_.now()});
}

void conduct::on_passed(number task) {
    check(!options_.has_commands, "only bodies take the short way");
    judge_rate(1);
    see_begin(task, {.task = task, .slot = options_.slot_count + task});
    hand_.at(task).slot = options_.slot_count + task;
}

void conduct::on_ended(number task, const tools::scheduling::run_result& how) {
    delivered& known = hand_.at(task);
    known.slot.reset();
    known.has_stumbled = how.what == verdict::start_again && !known.is_in_batch;
    has_left_work_ = has_left_work_ || (known.is_terminated && is_stopped_ && deleted_.empty());
    if (how.what > verdict::done_then_drain || known.is_terminated)
        return;
    is_end_asked_ = is_end_asked_ || how.what == verdict::done_then_drain;
    if (known.is_in_batch && how.what == verdict::done_then_drain)
        return;
    done_[known.what.task] = time_.now();
    failure_count_ = 0;
}

void conduct::on_copied(number task, bool is_kept) {
    hand_.at(task).has_copy = is_kept;
}

void conduct::on_loss(std::optional<std::size_t> channel) {
    for (auto& [which, each] : hand_) {
        if (!each.is_open || channel.value_or(each.channel) != each.channel)
            continue;
        each.is_open = false;
        const task_plan& plan = book_.plan(each.what.task);
        const bool is_unwanted = options_.kills_on_loss || !plan.has_id;
        each.must_end = each.slot && (channel || (is_unwanted && !deleted_.contains(plan.queue)));
    }
}

/// Nobody else can get its tasks.
void conduct::on_deleted(std::size_t queue) {
    deleted_.insert(queue);
    for (auto& [which, each] : hand_)
        each.is_open = each.is_open && options_.queue_of(each.channel) != queue;
}

std::size_t conduct::running_count() const {
    return static_cast<std::size_t>(std::ranges::count_if(
        hand_, [](const auto& each) { return each.second.slot.has_value(); }));
}

/// Then the broker may deliver it again before the worker knows that it has lost it.
bool conduct::may_be_overdue(std::uint32_t task) const {
    return was_suspended_ || book_.plan(task).work > 2s || book_.was_overdue(task);
}

void conduct::see(const order::run& what) {
    std::vector<number> members = what.batch;
    members.push_back(what.task);
    const delivered& first = hand_.at(what.task);
    const auto queue = book_.plan(first.what.task).queue;
    check(members.size() <= options_.prefetch_count, "no batch is larger than was asked for");
    check(what.slot < options_.slot_count, "there are no more slots than were asked for");
    if (!first.has_stumbled)
        judge_rate(members.size());
    if (!first.is_counted && what.lost_runs == 0)
        judge_order(queue);
    for (const number each : members) {
        const delivered& known = hand_.at(each);
        const task_plan& plan = book_.plan(known.what.task);
        const bool is_fresh = !known.is_counted && known.what.attempt == 1 &&
                              !known.what.is_redelivered && !known.what.is_marked;
        check(what.batch.empty() || (is_fresh && plan.fits_batch && plan.queue == queue),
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

void conduct::judge_order(std::size_t queue) const {
    for (std::size_t higher = 0; higher < queue && host_ != nullptr && options_.is_strict; ++higher)
        check(host_->ready_since(higher) > time_.now() - 200ms,
              "no task begins while one of a higher queue is ready");
}

void conduct::see_begin(number task_number, const order::run& what) {
    delivered& known = hand_.at(task_number);
    const auto task = known.what.task;
    const auto limit = options_.retries.lost_run_count_max;
    // Of a task with copies there may be two, and each runs.
    const bool is_unique =
        book_.plan(task).has_id && !book_.was_copied(task) && !may_be_overdue(task);
    const bool is_new = !std::exchange(known.is_counted, true);
    check(!is_stopped_, "no task begins after a stop");
    check(!is_new || known.is_open, "no task begins that the broker has taken back");
    check(!is_new || ++task_count_ <= options_.task_count_max,
          "no more tasks begin than were asked for");
    check(!is_new || !is_breaker_open() || time_.now() >= failed_at_ + 1s,
          "an open breaker pauses");
    check(what.lost_runs < limit, "a task that has lost all its runs gets no more");
    check(!is_unique || is_cancelled_ || !done_.contains(task) ||
              known.came_at > done_[task] + 5min,
          "a worker knows a task that it has done lately");
    check(!is_new || !is_end_asked_, "no task begins after a command has asked for the end");
    check(options_.has_commands || running_count() < options_.slot_count,
          "no more bodies are written at a time than were asked for");
    for (const auto& [which, each] : hand_) {
        if (!each.slot)
            continue;
        check(each.slot != what.slot, "a slot has one task at a time");
        check(!is_new || what.lost_runs + 1 < limit || !options_.has_commands,
              "a task begins its last chance alone");
        check(!is_unique || each.is_terminated || each.what.task != task,
              "a worker knows a task that it runs");
    }
    known.is_terminated = false;
}

void conduct::see(const order::terminate& what) {
    const delivered& known = hand_.at(what.task);
    check(known.slot && !known.is_terminated, "a command is terminated once, while it runs");
    check(known.must_end || known.is_in_batch || end_.may_give_up() || options_.kills_on_loss ||
              !book_.plan(known.what.task).has_id || may_be_overdue(known.what.task),
          "a command runs on while its task can be known again");
    for (auto& [which, each] : hand_)
        each.is_terminated = each.is_terminated || each.slot == known.slot;
}

void conduct::see(const order::settle& what) {
    delivered& known = hand_.at(what.delivery);
    check(std::exchange(known.is_open, false),
          "a delivery is settled once, while its channel lives");
    check(what.by != order::settle::how::ack || options_.has_commands || !known.slot,
          "a body is written before it is acknowledged");
    check(what.by == order::settle::how::ack || !known.has_copy,
          "a task whose copy is kept is not requeued");
}

void conduct::see(const order::copy& what) {
    const message& task = hand_.at(what.task).what;
    hand_.at(what.task).is_given_back = true;
    if (what.failure && !hand_.at(what.task).is_counted)
        used_at_ = time_.now();
    check(!what.failure || !hand_.at(what.task).is_in_batch, "a batch costs no task an attempt");
    const task_plan& plan = book_.plan(task.task);
    if (what.to == order::copy_place::own_queue)
        check(what.ran_for || !task.is_redelivered, "a task that may have run says so");
    if (!what.failure || what.lost_runs >= options_.retries.lost_run_count_max)
        return;
    const auto& times = options_.retries.delays.times;
    check(task.attempt <= plan.failure_count, "only its own command fails a task");
    check((what.to == order::copy_place::failed_queue) ==
              (plan.exit_status == 65 || task.attempt > times.size() ||
               hand_.at(what.task).lacks_rung),
          "a task is kept after its last attempt, and not before");
    if (what.retry_in)
        check(what.rung == times[task.attempt - 1] && *what.retry_in <= what.rung &&
                  *what.retry_in >= what.rung * 9 / 10,
              "each attempt has its delay, less some jitter");
}

void conduct::see(const order::resume&) const {
    check(!is_cancelled_, "a worker that drains consumes no more");
}

void conduct::see(const order::tell& what) {
    using kind = tools::scheduling::task_event::kind;
    const tools::scheduling::task_event& event = what.what;
    const bool is_crash = event.error.starts_with("crash");
    if (event.what == kind::dropped && is_crash)
        used_at_ = time_.now();
    const bool is_retried = event.what == kind::retried;
    const bool counts =
        options_.counts_every_failure
            ? is_retried || ((event.what == kind::kept || event.what == kind::dropped) && !is_crash)
            : is_retried && event.count == 2 &&
                  book_.plan(static_cast<std::uint32_t>(std::stoul(event.task))).exit_status != 75;
    if (!counts)
        return;
    ++failure_count_;
    failed_at_ = time_.now();
}

/// The breaker's pause grows only while new tasks fail. So behind others that fail, a new one waits
/// for the first pause at most.
void conduct::on_quiet(std::size_t consumer_count) const {
    for (const auto& [which, each] : hand_)
        check(!each.must_end || each.is_terminated, "a command ends whose task will run elsewhere");
    for (const auto& [which, each] : hand_)
        check(!each.slot || each.is_terminated || !end_.must_give_up(),
              "a worker that is out of time terminates its commands");
    check(is_cancelled_ || !is_end_asked_, "a command can ask for the end");
    const auto pause = failure_count_ == options_.failure_count_max ? 1s : 10s;
    // A task that is kept for its crashes uses the rate, too, though nothing runs.
    const bool may_pause =
        (is_breaker_open() && time_.now() < failed_at_ + pause) ||
        time_.now() < used_at_ + options_.rate.interval * std::int64_t(options_.prefetch_count);
    for (const auto& [which, each] : hand_) {
        const bool waits = each.is_open && !each.is_counted && !each.is_given_back &&
                           !each.what.not_before && !each.what.is_redelivered &&
                           !each.what.is_marked;
        check(!waits || host_ == nullptr || !options_.needs_rota() ||
                  time_.now() <= std::max(each.came_at, used_at_) + options_.batch_wait + 2s,
              "a task without a slot is not kept from other workers");
    }
    check(consumer_count > 0 || !hand_.empty() || is_cancelled_ || may_pause,
          "no fresh task waits behind failing ones for longer than the breaker's pause");
}

void conduct::on_rest(std::size_t consumer_count) const {
    check(hand_.empty(), "a worker forgets what it has settled");
    check(consumer_count >= options_.weights.size(), "an idle worker takes tasks");
    check(task_count_ < options_.task_count_max, "a worker ends after its last task");
}

void conduct::on_exit() const {
    check(hand_.empty(), "a worker ends with empty hands");
}

} // namespace taskwire::simulation::tasks

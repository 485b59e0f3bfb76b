#include <scheduler/shift.hpp>

#include <algorithm>
#include <csignal>
#include <limits>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// True if the run has an end that somebody waits for.
bool has_goal(const shift_options& how, const desk_options& rules) {
    return how.ends_when_empty || how.idle_time_max ||
           rules.task_count_max != std::numeric_limits<std::uint64_t>::max();
}

/// When the time is over for a worker that is still starting.
time_point start_deadline(const shift_options& options, time_point now) {
    if (!options.time_max)
        return never;
    return options.time_max->count() > 0 ? now + *options.time_max : now + shift::start_time_max;
}

/// True once, when the deadline has passed.
bool take_due(time_point& deadline, time_point now) {
    const bool is_due = deadline <= now;
    if (is_due)
        deadline = never;
    return is_due;
}

} // namespace

shift::shift(desk& tasks, const shift_options& how, time_point now)
    : tasks_(tasks),
      options_(how),
      status_(has_goal(how, tasks.options())),
      idle_(how.ends_when_empty, how.idle_time_max),
      time_over_at_(start_deadline(how, now)) {}

std::optional<shift_event> shift::poll() {
    if (events_.empty())
        return std::nullopt;
    shift_event next = std::move(events_.front());
    events_.pop_front();
    return next;
}

time_point shift::deadline() const {
    if (is(phase::closing))
        return never;
    return std::min({time_over_at_, drain_over_at_, settle_over_at_, reader_check_at_,
                     is_watching() ? idle_.next_at() : never});
}

void shift::on_deadline(const reader_state& reader, time_point now) {
    if (is(phase::closing))
        return;
    if (take_due(time_over_at_, now)) {
        tell(kind::time_over);
        if (is(phase::starting))
            status_.on_fault(status_try_later);
        stop(now);
    }
    if (take_due(drain_over_at_, now)) {
        if (tasks_.busy_count() > 0)
            give_up(kind::drain_time_over, now);
        else if (is_stopped_ && reader.pending > 0)
            give_up(kind::unread, now);
    }
    if (take_due(reader_check_at_, now))
        watch_reader(reader, now);
    if (take_due(settle_over_at_, now) && !tasks_.is_at_end()) {
        is_broker_silent_ = true;
        tell(kind::silent);
    }
    look_for_work(now);
}

// --- nothing left to do

void shift::on_working(time_point now) {
    phase_ = phase::working;
    if (options_.time_max == std::chrono::milliseconds{0})
        time_over_at_ = now;
    see_desk(now);
}

void shift::on_idle(time_point now) {
    see_desk(now);
    if (is_stopped_ && !std::exchange(is_settling_, true))
        settle_over_at_ = now + settle_time_max;
}

void shift::on_answer(bool is_empty, time_point now) {
    idle_.on_answer(is_empty, now);
    look_for_work(now);
}

/// A worker that waits for its rate is not idle: tasks may be ready for it.
void shift::see_desk(time_point now) {
    if (is_watching())
        idle_.see(tasks_.is_idle() && !(options_.idle_time_max && tasks_.is_throttled()),
                  tasks_.activity(), now);
}

void shift::look_for_work(time_point now) {
    using finding = idle_watch::finding;
    see_desk(now);
    const finding found = is_watching() ? idle_.look(now) : finding::none;
    if (found == finding::none)
        return;
    if (found == finding::must_ask)
        return tell(kind::ask_if_empty);
    tell(found == finding::empty ? kind::empty : kind::idle_for_long);
    status_.on_end_reached();
    drain(true, now);
}

// --- signals and faults

void shift::on_signal(int number, int status, time_point now) {
    if (++signal_count_ > 2)
        return tell(kind::die, number);
    status_.on_signal(status, number == SIGINT);
    if (signal_count_ == 2) {
        tell(kind::hurried, number);
        return tasks_.give_up(now);
    }
    stop(now);
    tell(kind::stopped, number);
}

bool shift::on_fault(int status, time_point now) {
    drain(false, now);
    return status_.on_fault(status);
}

void shift::on_output_lost(int status, time_point now) {
    tasks_.give_up(now);
    on_fault(status, now);
}

// --- the end

void shift::stop(time_point now) {
    if (!std::exchange(is_stopped_, true))
        reader_check_at_ = now;
    if (is(phase::starting))
        return tell(kind::abort_start);
    tasks_.stop(now); // first: a desk that only drains may begin a task of a failed batch
    drain(false, now);
}

/// `with_surplus`: tasks in flight are still worked on.
void shift::drain(bool with_surplus, time_point now) {
    tasks_.drain(with_surplus, now);
    tell(kind::draining);
    if (options_.drain_time_max)
        drain_over_at_ = std::min(drain_over_at_, now + *options_.drain_time_max);
}

/// No task is done before its output is read. The reader has all of the time to drain.
void shift::watch_reader(const reader_state& reader, time_point now) {
    const bool has_stalled = std::exchange(taken_at_check_, reader.taken) == reader.taken;
    if (has_stalled && reader.pending > 0 && drain_over_at_ == never)
        return give_up(kind::unread, now);
    reader_check_at_ = now + reader_time_max;
}

void shift::give_up(kind why, time_point now) {
    if (has_given_up())
        return;
    status_.on_fault(status_try_later);
    tell(why);
    tasks_.give_up(now);
}

} // namespace taskwire::tools::scheduling

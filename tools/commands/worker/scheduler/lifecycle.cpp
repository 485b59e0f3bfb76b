#include <commands/worker/scheduler/lifecycle.hpp>

#include <algorithm>
#include <csignal>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// True if the worker is meant to exit by itself.
bool has_goal(const lifecycle_options& options, const scheduler_options& rules) {
    return options.ends_when_empty || options.idle_time_max || rules.task_count_max;
}

/// Returns the deadline of --max-time. With a --max-time of 0, it limits only the worker's start.
time_point start_deadline(const lifecycle_options& options, time_point now) {
    if (!options.time_max)
        return never;
    return options.time_max->count() > 0 ? now + *options.time_max
                                         : now + lifecycle::start_time_max;
}

/// True once, when the deadline has passed.
bool take_due(time_point& deadline, time_point now) {
    const bool is_due = deadline <= now;
    if (is_due)
        deadline = never;
    return is_due;
}

} // namespace

lifecycle::lifecycle(scheduler& tasks, const lifecycle_options& options, time_point now)
    : tasks_(tasks),
      options_(options),
      status_(has_goal(options, tasks.options()), options.reports_retry),
      idle_(options.ends_when_empty, options.idle_time_max),
      time_over_at_(start_deadline(options, now)),
      flush_at_(options.time_max ? time_over_at_ - flush_lead : never) {}

std::optional<lifecycle_event> lifecycle::next_event() {
    if (events_.empty())
        return std::nullopt;
    lifecycle_event next = std::move(events_.front());
    events_.pop_front();
    return next;
}

time_point lifecycle::deadline() const {
    if (is(phase::closing))
        return never;
    return std::min({time_over_at_, is(phase::working) ? flush_at_ : never, drain_over_at_,
                     settle_over_at_, reader_check_at_, is_watching() ? idle_.next_at() : never});
}

void lifecycle::on_deadline(const reader_state& reader, time_point now) {
    if (is(phase::closing))
        return;
    if (take_due(time_over_at_, now)) {
        emit(kind::time_over);
        if (is(phase::starting))
            status_.on_error(status_try_later);
        stop(now);
    }
    if (take_due(flush_at_, now))
        tasks_.flush_batches(now);
    if (take_due(drain_over_at_, now)) {
        is_drain_over_ = true;
        if (tasks_.has_tasks_in_progress())
            abort(kind::drain_time_over, now);
        else if (is_stopped_ && reader.pending > 0)
            abort(kind::unread, now);
    }
    if (take_due(reader_check_at_, now))
        watch_reader(reader, now);
    if (take_due(settle_over_at_, now) && !tasks_.is_finished()) {
        is_broker_silent_ = true;
        emit(kind::silent);
    }
    check_for_work(now);
}

// --- nothing left to do

void lifecycle::on_working(time_point now) {
    phase_ = phase::working;
    if (options_.time_max == std::chrono::milliseconds{0})
        time_over_at_ = now;
    observe(now);
}

void lifecycle::on_idle(time_point now) {
    observe(now);
    if (is_stopped_ && !std::exchange(is_settling_, true))
        settle_over_at_ = now + settle_time_max;
}

void lifecycle::on_answer(bool is_empty, time_point now) {
    idle_.on_answer(is_empty, now);
    check_for_work(now);
}

void lifecycle::observe(time_point now) {
    if (is_watching())
        idle_.see(tasks_.is_idle(), tasks_.expects_tasks(), tasks_.activity(), now);
}

void lifecycle::check_for_work(time_point now) {
    using finding = idle_watch::finding;
    observe(now);
    const finding found = is_watching() ? idle_.look(now) : finding::none;
    if (found == finding::none)
        return;
    if (found == finding::must_ask)
        return emit(kind::ask_if_empty);
    emit(found == finding::empty ? kind::empty : kind::idle_for_long);
    status_.on_end_reached();
    drain(true, now);
}

// --- signals and errors

void lifecycle::on_signal(int number, int status, time_point now) {
    if (++signal_count_ > 2)
        return emit(kind::die, number);
    status_.on_signal(status, number == SIGINT);
    if (signal_count_ == 2) {
        emit(kind::hurried, number);
        return tasks_.abort(now);
    }
    stop(now);
    emit(kind::stopped, number);
}

bool lifecycle::on_error(int status, time_point now) {
    drain(false, now);
    return status_.on_error(status);
}

void lifecycle::on_output_lost(int status, time_point now) {
    tasks_.abort(now);
    on_error(status, now);
}

// --- the end

void lifecycle::stop(time_point now) {
    if (!std::exchange(is_stopped_, true))
        reader_check_at_ = now;
    if (is(phase::starting))
        return emit(kind::abort_start);
    // Stop before draining, because a scheduler that only drains may start a task of a failed
    // batch.
    tasks_.stop(now);
    drain(false, now);
}

void lifecycle::drain(bool runs_held_tasks, time_point now) {
    tasks_.drain(runs_held_tasks, now);
    emit(kind::draining);
    if (options_.drain_time_max)
        drain_over_at_ = std::min(drain_over_at_, now + *options_.drain_time_max);
}

/// A task is not done until its output has been read, so a stalled reader of stdout would block the
/// stop. This aborts the runs in that case, unless a drain timeout is set: the reader then has
/// until that timeout.
void lifecycle::watch_reader(const reader_state& reader, time_point now) {
    const bool has_stalled = std::exchange(taken_at_check_, reader.taken) == reader.taken;
    if (has_stalled && reader.pending > 0 && drain_over_at_ == never)
        return abort(kind::unread, now);
    reader_check_at_ = now + reader_time_max;
}

void lifecycle::abort(kind reason, time_point now) {
    if (tasks_.is_aborted())
        return;
    status_.on_error(status_try_later);
    emit(reason);
    tasks_.abort(now);
}

} // namespace taskwire::tools::scheduling

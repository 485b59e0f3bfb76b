#include <simulation/tasks/end_conduct.hpp>

#include <csignal>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;

void end_conduct::on_task() {
    busy_at_ = time_.now();
    empty_answers_ = 0;
    has_task_crossed_ = true;
}

void end_conduct::on_answer(bool is_empty) {
    is_asking_ = false;
    empty_answers_ = is_empty && !has_task_crossed_ ? empty_answers_ + 1 : 0;
}

void end_conduct::on_signal(int number) {
    if (++signal_count_ > 1 || number == SIGINT)
        by_signal_ = 128 + number;
    stopped_at_ = std::min(stopped_at_, time_.now());
    on_drain();
}

void end_conduct::on_fault(int status) {
    fault_ = fault_.value_or(status);
    on_drain();
}

void end_conduct::see(const tools::scheduling::lifecycle_event& what) {
    using kind = tools::scheduling::lifecycle_event_kind;
    const auto now = time_.now();
    switch (what.kind) {
    case kind::ask_if_empty:
        check(options_.ends_when_empty && !std::exchange(is_asking_, true),
              "a worker asks one question at a time, and only if it is to end when all is done");
        has_task_crossed_ = false;
        return;
    case kind::empty:
        check(empty_answers_ >= 2, "the queues are empty when the broker has said so twice");
        is_end_reached_ = true;
        return on_drain();
    case kind::idle_for_long:
        check(options_.idle_time_max && now >= busy_at_ + *options_.idle_time_max,
              "the time without a task counts from the end of the last one");
        is_end_reached_ = true;
        return on_drain();
    case kind::time_over:
        check(options_.time_max && now >= began_at_ + *options_.time_max,
              "a worker has all of its time");
        stopped_at_ = std::min(stopped_at_, now);
        return on_drain();
    case kind::die:
        return check(signal_count_ > 2, "only the third signal ends a worker at once");
    case kind::drain_time_over:
    case kind::unread:
        check(may_give_up(), "a worker waits for its commands, and for a reader who reads");
        may_have_left_work_ = true;
        return;
    case kind::silent:
        return check(stopped_at_ != never && now >= std::max(stopped_at_, busy_at_) + 5s,
                     "only a worker that was stopped gives the broker up, and not at once");
    default:
        return;
    }
}

void end_conduct::on_quiet(std::optional<time_point> idle_since) const {
    const auto now = time_.now();
    check(signal_count_ <= 2, "the third signal ends a worker at once");
    if (options_.time_max)
        check(stopped_at_ != never || now <= began_at_ + *options_.time_max,
              "a worker stops when its time is over");
    if (options_.idle_time_max && idle_since && !is_asking_ && !options_.ends_when_empty)
        check(now <= *idle_since + *options_.idle_time_max,
              "a worker ends when it has had no task for long enough");
}

void end_conduct::on_rest() const {
    check(drained_at_ == never && !awaits_end() && !options_.time_max, "each end comes");
}

void end_conduct::on_exit(int status, bool has_left_work, bool is_paused) const {
    if (by_signal_)
        return check(status == *by_signal_, "the status tells of INT, and of a second signal");
    if (fault_ || has_left_work)
        return check(status == fault_ || (status == 75 && (has_left_work || may_have_left_work_)),
                     "the status tells of the first fault, or of work that is left");
    if (status == 75)
        return check(may_have_left_work_ || (signal_count_ > 0 && !is_end_reached_),
                     "a worker that has ended as it was asked leaves no work");
    check(signal_count_ == 0 || !awaits_end() || is_end_reached_ || has_count(),
          "the status tells of an end that was not reached");
    check(status == (is_paused || (has_failed_ && (awaits_end() || has_count())) ? 1 : 0),
          "the status tells of failed tasks where somebody waits for the end");
}

bool end_conduct::is_drain_over() const {
    return options_.drain_time_max && drained_at_ != never &&
           time_.now() >= drained_at_ + *options_.drain_time_max;
}

bool end_conduct::may_give_up() const {
    const bool is_unread = is_reader_stalled_ && stopped_at_ != never && !options_.drain_time_max &&
                           time_.now() >= stopped_at_ + 3s;
    return signal_count_ > 1 || has_final_loss_ || is_drain_over() || is_unread;
}

bool end_conduct::must_give_up() const {
    const bool is_late = options_.drain_time_max && stopped_at_ != never &&
                         time_.now() > stopped_at_ + *options_.drain_time_max;
    return signal_count_ > 1 || has_final_loss_ || is_late;
}

} // namespace taskwire::simulation::tasks

#include <commands/worker/scheduler/idle_watch.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

void idle_watch::see(bool is_idle, bool expects_tasks, std::uint64_t activity, time_point now) {
    const bool has_worked = std::exchange(activity_, activity) != activity;
    if (!is_idle || expects_tasks)
        starved_since_ = never;
    else if (has_worked || starved_since_ == never)
        starved_since_ = now;
    if (is_idle && !has_worked && idle_since_ != never)
        return;
    idle_since_ = is_idle ? now : never;
    quiet_since_ = now;
    forget_answers();
}

void idle_watch::on_answer(bool is_empty, time_point now) {
    is_asking_ = false;
    if (is_answer_stale_)
        return;
    quiet_since_ = now;
    empty_answers_ = is_empty ? empty_answers_ + 1 : 0;
    if (is_empty)
        pauses_.reset();
    pause_ = pauses_.next();
}

void idle_watch::on_taken_back(time_point now) {
    returning_until_ = now + return_time_max;
    forget_answers();
}

void idle_watch::forget_answers() {
    empty_answers_ = 0;
    pauses_.reset();
    pause_ = pauses_.next();
    is_answer_stale_ = true;
}

idle_watch::finding idle_watch::look(time_point now) {
    if (empty_answers_ == empty_answers_needed)
        return finding::empty;
    if (idle_until() <= now)
        return finding::idle_for_long;
    if (question_at() > now)
        return finding::none;
    is_asking_ = true;
    is_answer_stale_ = false;
    return finding::must_ask;
}

time_point idle_watch::next_at() const {
    return std::min(idle_until(), question_at());
}

time_point idle_watch::idle_until() const {
    const bool is_counting = is_waiting() && starved_since_ != never;
    return idle_time_max_ && is_counting ? starved_since_ + *idle_time_max_ : never;
}

time_point idle_watch::question_at() const {
    return until_empty_ && is_waiting() ? std::max(quiet_since_ + pause_, returning_until_) : never;
}

} // namespace taskwire::tools::scheduling

#include <commands/worker/scheduler/lease_course.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

std::optional<action::lease> lease_course::next(time_point now) {
    if (is_under_way_ || now < at_)
        return std::nullopt;
    if (step_ == lease_step::wait)
        step_ = state_.on_due(now);
    if (step_ == lease_step::lose)
        return std::nullopt;
    is_under_way_ = true;
    action::lease result;
    switch (step_) {
    case lease_step::publish:
        result.operation = action::lease_operation::publish;
        result.turn = state_.begin_turn(now);
        break;
    case lease_step::look:
        result.operation = action::lease_operation::take_oldest;
        result.turn = state_.last_turn();
        break;
    case lease_step::remove:
        result.operation = action::lease_operation::remove;
        result.left = left_;
        break;
    case lease_step::replace:
    case lease_step::wait:
    case lease_step::lose:
        if (!queue_.empty())
            left_.push_back(std::exchange(queue_, {}));
        break;
    }
    result.queue = queue_;
    return result;
}

void lease_course::answer(const lease_answer& says, time_point now) {
    is_under_way_ = false;
    at_ = now;
    if (step_ == lease_step::replace)
        queue_ = says.queue;
    if (says.has_failed || !says.is_confirmed)
        at_ += pause_.next();
    else
        pause_.reset();
    if (says.has_failed) {
        // A queue that cannot be removed now must be removed later.
        if (step_ != lease_step::remove)
            step_ = state_.on_failure(now);
        return;
    }
    switch (step_) {
    case lease_step::publish:
        step_ = state_.on_published(says.is_confirmed, now);
        break;
    case lease_step::look:
        step_ = state_.on_oldest(says.turn, now);
        break;
    case lease_step::remove:
        left_.clear();
        step_ = state_.on_removed(now);
        break;
    case lease_step::replace:
    case lease_step::wait:
    case lease_step::lose:
        step_ = lease_step::publish;
        break;
    }
    if (step_ == lease_step::wait) {
        held_in_ = queue_;
        at_ = state_.renew_at();
    }
}

std::vector<std::string> lease_course::queues() const {
    std::vector<std::string> result = left_;
    if (!queue_.empty())
        result.push_back(queue_);
    return result;
}

} // namespace taskwire::tools::scheduling

#include <taskwire/detail/calls/work_queue_topology.hpp>

namespace taskwire::detail {

work_queue_topology::work_queue_topology(std::string queue, const work_queue_options& options)
    : queue_(std::move(queue)),
      type_(options.type),
      may_create_(options.create),
      creates_(options.create) {}

void work_queue_topology::set_connection(std::uint64_t number) {
    if (std::exchange(connection_, number) == number || !creates_)
        return;
    may_create_ = true;
    forget();
}

failure work_queue_topology::check_name() const {
    const std::size_t size_max = task_format::work_queue_name_size_max();
    if (!queue_.empty() && queue_.size() <= size_max)
        return {};
    return failure_with(make_error_code(std::errc::invalid_argument),
                        "the name of a work queue must have 1 to " + std::to_string(size_max) +
                            " bytes");
}

work_queue_topology::state work_queue_topology::state_of(const std::string& name) const {
    const auto found = states_.find(name);
    return found != states_.end() ? found->second : state::unknown;
}

std::optional<work_queue_topology::declaration>
work_queue_topology::next(const task_request& task) const {
    const state work = state_of(queue_);
    if (work == state::unknown)
        return declaration{role::work, {queue_, {}}, true};
    if (work == state::missing) {
        const std::string failed = task_format::failed_queue_of(queue_);
        if (state_of(failed) == state::unknown)
            return declaration{role::failed, task_format::plan_failed_queue(failed, facts_)};
        return declaration{role::work, task_format::plan_work_queue(queue_, type_, failed)};
    }
    return next_for_delay(task);
}

std::optional<work_queue_topology::declaration>
work_queue_topology::next_for_delay(const task_request& task) const {
    using namespace task_format;
    for (const auto time : needed_delay_queues(task.start, std::chrono::system_clock::now())) {
        if (state_of(retry_queue_name(queue_, time)) == state::unknown)
            return declaration{role::delay, plan_retry_queue(queue_, time)};
        if (!is_high_priority(task.priority) || !facts_.priorities_delay_expiry)
            continue;
        const state high = state_of(retry_queue_name(queue_, time, retry_priority::high));
        if (high == state::unknown || high == state::forbidden)
            return declaration{role::high_priority_delay,
                               plan_retry_queue(queue_, time, retry_priority::high),
                               high == state::forbidden};
    }
    return std::nullopt;
}

failure work_queue_topology::on_answer(const declaration& sent, const failure& answer) {
    const bool is_forbidden = answer.code == reply_code::access_refused;
    const bool is_missing = answer.code == reply_code::not_found;
    const bool differs = reason_of(answer).text.find("inequivalent arg") != std::string::npos;
    state& known = states_[sent.queue.name()];
    bool is_usable = !answer;
    switch (sent.queue_role) {
    case role::work:
        if (may_create_ && is_missing && sent.is_passive) {
            known = state::missing;
            return {};
        }
        if (is_missing && creates_)
            return failure_with(answer.code, "queue '" + queue_ +
                                                 "' was deleted; start a worker, or open it again");
        if (is_missing)
            return failure_with(answer.code,
                                "there is no queue '" + queue_ +
                                    "'; start a worker, or open it with {.create = true}");
        is_usable |= sent.is_passive ? is_forbidden : differs;
        may_create_ &= !is_usable;
        break;
    case role::failed:
        is_usable |= differs;
        break;
    case role::delay: // a delay queue with other arguments could lose the task
        is_usable |= is_forbidden;
        break;
    case role::high_priority_delay: // the normal delay queue can take its place
        if (is_usable)
            break;
        known = is_forbidden && !sent.is_passive ? state::forbidden : state::unusable;
        return {};
    }
    if (!is_usable)
        return answer;
    known = state::usable;
    return {};
}

task_format::retry_priority
work_queue_topology::choose_delay_queue(std::chrono::milliseconds time,
                                        std::optional<std::uint8_t> priority) const {
    using namespace task_format;
    const bool is_high =
        is_high_priority(priority) &&
        state_of(retry_queue_name(queue_, time, retry_priority::high)) == state::usable;
    return is_high ? retry_priority::high : retry_priority::normal;
}

} // namespace taskwire::detail

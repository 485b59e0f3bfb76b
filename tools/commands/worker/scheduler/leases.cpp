#include <commands/worker/scheduler/leases.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

constexpr std::chrono::seconds removal_pause{1};

} // namespace

std::uint64_t leases::open(delivery_number task) {
    entries_.emplace(++last_number_, entry{lease_course(time_), task});
    return last_number_;
}

bool leases::advance(std::uint64_t lease, const outgoing& copy, time_point now) {
    lease_course& course = entries_.at(lease).course;
    if (auto step = course.next(now)) {
        step->lease = lease;
        step->task = entries_.at(lease).task;
        step->copy = copy;
        actions_.push(*std::move(step));
    }
    actions_.wake_at(course.next_at());
    return !course.is_lost();
}

bool leases::answer(std::uint64_t lease, const lease_answer& says, time_point now) {
    entry& each = entries_.at(lease);
    const std::string before = each.course.held_in();
    each.course.answer(says, now);
    if (each.wants == aim::hold)
        return each.course.held_in() != before;
    conclude(lease, now);
    return false;
}

void leases::end(std::uint64_t lease, aim how, std::optional<task_name> finished, time_point now) {
    entry& each = entries_.at(lease);
    each.task = 0;
    each.wants = how;
    each.finished = std::move(finished);
    if (!each.course.is_under_way())
        conclude(lease, now);
}

void leases::conclude(std::uint64_t lease, time_point now) {
    const entry ended = std::move(entries_.extract(lease).mapped());
    if (ended.wants != aim::end)
        return;
    const std::vector<std::string> queues = ended.course.queues();
    for (const std::string& each : queues)
        remove(each, now, &each == &queues.back() ? ended.finished : std::nullopt);
}

delivery_number leases::task_of(std::uint64_t lease) const {
    const auto found = entries_.find(lease);
    return found == entries_.end() ? 0 : found->second.task;
}

std::vector<delivery_number> leases::tasks() const {
    std::vector<delivery_number> result;
    for (const auto& [number, each] : entries_)
        if (each.task != 0)
            result.push_back(each.task);
    return result;
}

// --- their queues

void leases::remove(std::string queue, time_point now, std::optional<task_name> finished) {
    if (std::ranges::find(removals_, queue, &pending_removal::queue) != removals_.end())
        return;
    actions_.push(action::delete_lease{queue});
    removals_.push_back(
        {.queue = std::move(queue), .tried_until = now + time_, .finished = std::move(finished)});
}

leases::removal_result leases::on_removed(const std::string& queue, removal how, time_point now) {
    const auto found = std::ranges::find(removals_, queue, &pending_removal::queue);
    pending_removal each = std::move(*found);
    removals_.erase(found);
    if (how == removal::done)
        return {};
    removal_result result{std::exchange(each.finished, std::nullopt),
                          how == removal::refused || now >= each.tried_until};
    if (!result.is_given_up) {
        each.again_at = now + removal_pause;
        actions_.wake_at(each.again_at);
        removals_.push_back(std::move(each));
    }
    return result;
}

void leases::retry_removals(time_point now) {
    for (pending_removal& each : removals_) {
        if (each.again_at <= now) {
            each.again_at = never;
            actions_.push(action::delete_lease{each.queue});
        }
        actions_.wake_at(each.again_at);
    }
}

} // namespace taskwire::tools::scheduling

#include <scheduler/lease_book.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

constexpr std::chrono::seconds removal_pause{1};

} // namespace

std::uint64_t lease_book::open(delivery_number task) {
    leases_.emplace(++last_number_, entry{lease_course(time_), task});
    return last_number_;
}

bool lease_book::advance(const held_task& task, time_point now) {
    lease_course& course = leases_.at(task.lease).course;
    if (auto step = course.next(now)) {
        step->lease = task.lease;
        step->task = task.number;
        step->lost_runs = task.lost_runs;
        step->ran_for = task.ran_for(now);
        step->delay = task.facts.delay.note;
        out_.give(*std::move(step));
    }
    out_.watch(course.next_at());
    return !course.is_lost();
}

bool lease_book::answer(std::uint64_t lease, const lease_answer& says, time_point now) {
    entry& each = leases_.at(lease);
    const std::string before = each.course.held_in();
    each.course.answer(says, now);
    if (each.wants == aim::hold)
        return each.course.held_in() != before;
    conclude(lease, now);
    return false;
}

void lease_book::end(std::uint64_t lease, aim how, std::optional<finished_task> finished,
                     time_point now) {
    entry& each = leases_.at(lease);
    each.task = 0;
    each.wants = how;
    each.finished = std::move(finished);
    if (!each.course.is_under_way())
        conclude(lease, now);
}

void lease_book::conclude(std::uint64_t lease, time_point now) {
    const entry ended = std::move(leases_.extract(lease).mapped());
    if (ended.wants != aim::end)
        return;
    const std::vector<std::string> queues = ended.course.queues();
    for (const std::string& each : queues)
        remove(each, now, &each == &queues.back() ? ended.finished : std::nullopt);
}

delivery_number lease_book::task_of(std::uint64_t lease) const {
    const auto found = leases_.find(lease);
    return found == leases_.end() ? 0 : found->second.task;
}

std::vector<delivery_number> lease_book::tasks() const {
    std::vector<delivery_number> result;
    for (const auto& [number, each] : leases_)
        if (each.task != 0)
            result.push_back(each.task);
    return result;
}

// --- their queues

void lease_book::remove(std::string queue, time_point now, std::optional<finished_task> finished) {
    if (std::ranges::find(removals_, queue, &pending_removal::queue) != removals_.end())
        return;
    out_.give(order::remove{queue});
    removals_.push_back(
        {.queue = std::move(queue), .tried_until = now + time_, .finished = std::move(finished)});
}

lease_book::removal_result lease_book::on_removed(const std::string& queue, removal how,
                                                  time_point now) {
    const auto found = std::ranges::find(removals_, queue, &pending_removal::queue);
    pending_removal each = std::move(*found);
    removals_.erase(found);
    if (how == removal::done)
        return {};
    removal_result result{std::exchange(each.finished, std::nullopt),
                          how == removal::refused || now >= each.tried_until};
    if (!result.is_given_up) {
        each.again_at = now + removal_pause;
        out_.watch(each.again_at);
        removals_.push_back(std::move(each));
    }
    return result;
}

void lease_book::retry_removals(time_point now) {
    for (pending_removal& each : removals_) {
        if (each.again_at <= now) {
            each.again_at = never;
            out_.give(order::remove{each.queue});
        }
        out_.watch(each.again_at);
    }
}

} // namespace taskwire::tools::scheduling

#include <simulation/tasks/shared_limits.hpp>

#include <algorithm>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;

std::uint64_t shared_limits::answer(broker::session session, bool is_rate,
                                    const tools::scheduling::permit_request& request) {
    using enum tools::scheduling::permit_request::kind;
    forget_closed_connections();
    const std::size_t limit = is_rate ? 1 : 0;
    holder& requester = holders_[session];
    if (request.type == restore || request.type == hold) {
        requester.permits.at(limit) = request.count;
        requester.changed_at = all_.time.now();
    }
    if (request.type == count_line)
        requester.places_in_line.at(limit) = request.count;
    std::uint64_t sum = 0;
    for (const auto& [number, each] : holders_)
        sum += (request.type == count_line ? each.places_in_line : each.permits).at(limit);
    // As in permit_client, a roll call counts a holder as alive if it has released its permit since
    // the permits were counted.
    return request.type == roll_call ? std::max(sum, request.count) : sum;
}

void shared_limits::on_run_started(broker::session session, std::size_t slot) {
    check(session != 0, "a worker that cannot check a shared limit starts nothing");
    const time_point now = all_.time.now();
    holders_[session].busy_slots.insert(slot);
    holders_[session].starts.push_back(now);
    forget_closed_connections();
    std::uint64_t running = 0;
    std::uint64_t started = 0;
    for (auto& [number, each] : holders_) {
        std::erase_if(each.starts, [now](time_point start) { return start + 1s <= now; });
        running += each.busy_slots.size();
        started += each.starts.size();
    }
    if (limits_.jobs > 0)
        all_.coverage.check(rule::shared_jobs, running <= limits_.jobs);
    if (limits_.starts_per_second > 0)
        all_.coverage.check(rule::shared_rate, started <= limits_.starts_per_second);
}

void shared_limits::on_run_ended(broker::session session, std::size_t slot) {
    if (const auto found = holders_.find(session); found != holders_.end())
        found->second.busy_slots.erase(slot);
}

time_point shared_limits::uncontested_since(broker::session session) const {
    time_point since = forgotten_at_;
    for (const auto& [number, each] : holders_)
        if (number != session)
            since = std::max(since, std::ranges::max(each.permits) > 0 ? never : each.changed_at);
    return since;
}

void shared_limits::forget_closed_connections() {
    const auto is_closed = [this](const auto& each) { return host_.is_closed(each.first); };
    if (std::erase_if(holders_, is_closed) > 0)
        forgotten_at_ = all_.time.now();
}

} // namespace taskwire::simulation::tasks

#include <commands/worker/scheduler/queue_selector.hpp>

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// A queue that is behind its share by this much slot time gets one extra slot. The value equals
/// run_time_min, so that a worker with a single slot follows the smooth weighted round-robin
/// sequence, which repeats after as many runs as the sum of the weights.
constexpr double credit_s_per_slot =
    std::chrono::duration<double>(queue_selector::run_time_min).count();

} // namespace

queue_selector::queue_selector(const scheduler_options& options) : is_strict_(options.is_strict) {
    for (const std::uint32_t each : options.weights)
        queues_.push_back({.weight = static_cast<double>(each)});
    const auto period =
        std::accumulate(options.weights.begin(), options.weights.end(), std::uint64_t{0});
    std::vector<slot_request> requests(queues_.size(), {.wanted = 1});
    for (std::uint64_t turns = options.seed % period; turns > 0; --turns) {
        select(requests, 1);
        const auto winner = std::ranges::find(requests, 1U, &slot_request::granted);
        charge(static_cast<std::size_t>(winner - requests.begin()), run_time_min);
    }
}

/// Credits the time that was charged since the last selection to the queues that wanted slots at
/// that selection and still want slots, in proportion to their weights.
void queue_selector::settle_credits(std::span<const slot_request> requests) {
    double used_s = 0;
    double weight = 0;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        entry& each = queues_[queue];
        each.competes = each.competes && requests[queue].wanted > 0;
        each.credit_s = each.competes ? each.credit_s : 0;
        used_s -= each.credit_s;
        weight += each.competes ? each.weight : 0;
    }
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        entry& each = queues_[queue];
        if (std::exchange(each.competes, requests[queue].wanted > 0))
            each.credit_s += used_s * each.weight / weight;
    }
}

void queue_selector::select(std::span<slot_request> requests, std::uint64_t free_count) {
    settle_credits(requests);
    auto shared = static_cast<double>(free_count);
    double weight = 0;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        requests[queue].granted = 0;
        shared += queues_[queue].competes ? static_cast<double>(requests[queue].occupied) : 0;
        weight += queues_[queue].competes ? queues_[queue].weight : 0;
    }
    const auto priority = [&](std::size_t queue) {
        const double share = shared * queues_[queue].weight / weight;
        const std::uint64_t slot_count = requests[queue].occupied + requests[queue].granted;
        const double bonus = std::clamp(queues_[queue].credit_s / credit_s_per_slot, -1.0, 1.0);
        // A queue's first slot is never lent to another queue, whose task might run for hours.
        return std::pair(slot_count == 0 && share >= 1,
                         share - static_cast<double>(slot_count) + bonus);
    };
    for (; free_count > 0; --free_count) {
        std::optional<std::size_t> best;
        for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
            const bool wants_more = requests[queue].granted < requests[queue].wanted;
            if (wants_more && (!best || (!is_strict_ && priority(queue) > priority(*best))))
                best = queue;
        }
        if (!best)
            return;
        ++requests[*best].granted;
    }
}

} // namespace taskwire::tools::scheduling

#include <worker/services/expected_retries.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

namespace {

/// The samples for a retry start this long before it is due.
constexpr std::chrono::seconds sampling_lead{1};

} // namespace

void expected_retries::add(std::string id, std::uint64_t attempt, time_point due) {
    if (retries_.size() < count_max)
        retries_.emplace(std::pair(std::move(id), attempt), retry{due});
}

void expected_retries::on_delivery(const std::string& id, std::uint64_t attempt) {
    if (const auto found = retries_.find({id, attempt}); found != retries_.end())
        retries_.erase(found);
}

/// The last sample that clearly precedes a retry's time decides, or else its first.
void expected_retries::on_sample(const std::optional<sample>& seen, time_point now) {
    bool is_shared = false;
    if (seen) {
        is_shared = seen->has_other_consumers || seen->ready + seen->delivered_max < total_min_;
        total_min_ = std::max(is_shared ? 0 : total_min_, seen->ready + seen->delivered_min);
    }
    for (auto& [key, each] : retries_)
        if (!each.is_held_back.has_value() || now + sample_interval <= each.due)
            each.is_held_back = !seen || seen->ready > 0;
    std::erase_if(retries_, [is_shared, now](const auto& entry) {
        const retry& each = entry.second;
        return is_shared ? each.due - sampling_lead <= now
                         : each.due <= now && each.is_held_back == false;
    });
}

std::size_t expected_retries::give_up(time_point now) {
    return std::erase_if(retries_,
                         [now](const auto& each) { return each.second.due + patience <= now; });
}

expected_retries::time_point expected_retries::needs_samples_from() const {
    time_point result = time_point::max();
    for (const auto& [key, each] : retries_)
        result = std::min(result, each.due - sampling_lead);
    return result;
}

std::size_t expected_retries::held_back_count(time_point now) const {
    return static_cast<std::size_t>(std::ranges::count_if(retries_, [now](const auto& each) {
        return each.second.due <= now && each.second.is_held_back == true;
    }));
}

} // namespace taskwire::tools::worker

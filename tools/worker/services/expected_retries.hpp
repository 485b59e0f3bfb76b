#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

/// The tasks of one queue that failed in this worker and have not come back to it. Normally they
/// have gone to other workers. But if the queue is full or unavailable when a retry is due, the
/// broker holds the task back, counts it nowhere, and tries again after three minutes.
/// *Thread safety*: none.
class expected_retries {
  public:
    using time_point = std::chrono::steady_clock::time_point;

    static constexpr std::size_t count_max = 10'000; // beyond that none is remembered
    /// The broker moves a task within this time of when the worker expects it.
    static constexpr std::chrono::seconds tolerance{1};
    static constexpr std::chrono::minutes patience{4};

    void add(std::string id, std::uint64_t attempt, time_point due) {
        if (retries_.size() < count_max)
            retries_.emplace(std::pair(std::move(id), attempt), retry{due});
    }
    void on_delivery(const std::string& id, std::uint64_t attempt) {
        if (const auto found = retries_.find({id, attempt}); found != retries_.end())
            retries_.erase(found);
    }
    /// The queue is full or unavailable now.
    void on_blocked(time_point now) {
        for (auto& [key, each] : retries_)
            each.is_held_back |= std::chrono::abs(each.due - now) <= tolerance;
    }
    /// Forgets those that were held back and will not come any more. Returns how many.
    std::size_t give_up(time_point now) {
        return std::erase_if(retries_, [now](const auto& each) {
            return each.second.is_held_back && each.second.due + patience <= now;
        });
    }

    /// From when on_blocked() would affect a retry; time_point::max() if it never would.
    time_point watch_from(time_point now) const {
        time_point result = time_point::max();
        for (const auto& [key, each] : retries_)
            if (now <= each.due + tolerance)
                result = std::min(result, each.due - tolerance);
        return result;
    }
    std::size_t held_back_count() const {
        return static_cast<std::size_t>(std::ranges::count_if(
            retries_, [](const auto& each) { return each.second.is_held_back; }));
    }
    std::size_t count() const { return retries_.size(); }

  private:
    struct retry {
        time_point due;
        bool is_held_back = false;
    };

    std::multimap<std::pair<std::string, std::uint64_t>, retry> retries_; // by id and attempt
};

} // namespace taskwire::tools::worker

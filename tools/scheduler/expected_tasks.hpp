#pragma once

#include <scheduler/types.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace taskwire::tools::scheduling {

/// The tasks that failed here and have not come back for their next attempt. A broker counts a task
/// nowhere whose time in a rung is over, but which its queue has not taken: that was full, missing
/// or away. It tries again after three minutes.
/// *Thread safety*: none.
class expected_tasks {
  public:
    static constexpr std::size_t count_max = 10'000; // beyond that none is remembered
    /// From the end of a task's time until it is here, unless the broker is busy.
    static constexpr std::chrono::seconds way_time_max{1};
    static constexpr std::chrono::minutes patience{4};

    void add(std::string id, std::uint64_t attempt, time_point due) {
        if (tasks_.size() < count_max)
            tasks_.emplace(std::pair(std::move(id), attempt), due);
    }
    void on_delivery(const std::string& id, std::uint64_t attempt) {
        if (const auto found = tasks_.find({id, attempt}); found != tasks_.end())
            tasks_.erase(found);
    }

    /// How many are late.
    std::size_t count_late(time_point now) const {
        std::size_t result = 0;
        for (const auto& [task, due] : tasks_)
            result += due + way_time_max <= now ? 1 : 0;
        return result;
    }
    /// Forgets those that will not come back, and returns how many.
    std::size_t give_up(time_point now) {
        return std::erase_if(
            tasks_, [latest = now - patience](const auto& each) { return each.second <= latest; });
    }

  private:
    std::multimap<std::pair<std::string, std::uint64_t>, time_point> tasks_;
};

} // namespace taskwire::tools::scheduling

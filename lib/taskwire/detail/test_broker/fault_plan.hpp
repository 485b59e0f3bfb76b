#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::detail::test_broker {

/// The faults that a test has requested.
class fault_plan {
  public:
    /// Counts a point such as "before sending" "basic.ack". True if it is the chosen one.
    bool fails_at(std::string_view moment, std::string_view subject);
    bool has_failed() const { return has_failed_; }
    std::vector<std::string> passed_points() const;

    std::string chosen_point;
    std::size_t nacks_left = 0;
    bool has_alarm = false;

  private:
    /// Each kind has its own numbers, so that a point keeps its name when threads interleave
    /// differently.
    struct point_counter {
        std::string kind;
        std::size_t count = 0;
    };

    std::vector<point_counter> counters_;
    bool has_failed_ = false;
};

} // namespace taskwire::detail::test_broker

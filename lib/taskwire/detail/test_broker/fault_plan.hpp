#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::detail::test_broker {

enum class fault_kind { lost_connection, restart, nack, crash };

/// The faults that a test has requested.
class fault_plan {
  public:
    /// Counts a fault-injection point, such as "before sending" "basic.ack". Returns true if it is
    /// `chosen_point`, where this run fails.
    bool fails_at(fault_kind fault, std::string_view moment, std::string_view subject);
    /// Counts a message that is published with confirms. True if the broker must nack it.
    bool nacks_publish();
    bool has_failed() const { return has_failed_; }
    /// The points of these faults that were passed so far.
    std::vector<std::string> passed_points(const std::set<fault_kind>& faults) const;

    std::string chosen_point;
    std::size_t nacks_left = 0;
    bool has_alarm = false;
    bool is_restart_due = false; ///< the server restarts after the present method

  private:
    /// Each kind has its own numbers, so that a point keeps its name when threads interleave
    /// differently.
    struct point_counter {
        fault_kind fault;
        std::string kind;
        std::size_t count = 0;
    };

    std::vector<point_counter> counters_;
    bool has_failed_ = false;
};

} // namespace taskwire::detail::test_broker

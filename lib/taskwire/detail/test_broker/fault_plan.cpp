#include <taskwire/detail/test_broker/fault_plan.hpp>

#include <algorithm>

namespace taskwire::detail::test_broker {
namespace {

std::string point_name(const std::string& kind, std::size_t number) {
    return kind + " #" + std::to_string(number);
}

} // namespace

bool fault_plan::fails_at(fault_kind fault, std::string_view moment, std::string_view subject) {
    const auto kind = std::string{moment}.append(" ").append(subject);
    auto counter = std::ranges::find(counters_, kind, &point_counter::kind);
    if (counter == counters_.end())
        counter = counters_.insert(counter, point_counter{fault, kind});
    const bool is_chosen = point_name(kind, ++counter->count) == chosen_point;
    has_failed_ = has_failed_ || is_chosen;
    return is_chosen;
}

bool fault_plan::nacks_publish() {
    const bool is_chosen = fails_at(fault_kind::nack, "nack of", "basic.publish");
    if (nacks_left == 0)
        return is_chosen;
    --nacks_left;
    return true;
}

std::vector<std::string> fault_plan::passed_points(const std::set<fault_kind>& faults) const {
    std::vector<std::string> names;
    for (const auto& [fault, kind, count] : counters_)
        if (faults.contains(fault))
            for (std::size_t number = 1; number <= count; ++number)
                names.push_back(point_name(kind, number));
    return names;
}

} // namespace taskwire::detail::test_broker

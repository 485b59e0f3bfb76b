#include <common/input/task_times.hpp>

#include <common/units/duration.hpp>
#include <common/units/time_point.hpp>

#include <format>

namespace taskwire::tools {

/// Refuses 0: a user who types 0 usually means "no expiry", but the broker would expire the task at
/// once.
std::string parse_ttl(std::string_view text, std::chrono::milliseconds& out) {
    std::string fault = parse_duration(text, out);
    if (fault.empty() && out.count() == 0)
        return "0 would drop each task immediately unless a worker is idle; for no expiry, omit "
               "--ttl";
    return fault;
}

std::string parse_begin(const std::string& text, std::chrono::system_clock::time_point& out) {
    wall_time found;
    if (std::string fault = parse_time_point(text, found); !fault.empty())
        return fault;
    const auto now =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    if (found > now + 10 * duration_max)
        return std::format("'{}' is more than a hundred years away", text);
    out = found;
    return {};
}

std::string fault_of_delay(const task_defaults& defaults, std::string_view name) {
    if (defaults.exchange)
        return std::format("{} needs a QUEUE, so it cannot be combined with --exchange", name);
    if (defaults.properties.ttl)
        return std::format("{} and --ttl cannot be combined, because a delayed task loses its ttl",
                           name);
    if (!defaults.properties.cc.empty() || !defaults.properties.bcc.empty())
        return std::format("{} delays the task for QUEUE only; the queues of --cc and --bcc would "
                           "get it immediately",
                           name);
    return {};
}

} // namespace taskwire::tools

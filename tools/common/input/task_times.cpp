#include <common/input/task_times.hpp>

#include <common/units/duration.hpp>
#include <common/units/time_point.hpp>

#include <format>

namespace taskwire::tools {

/// Refuses 0: a user who types 0 usually means "no expiry", but the broker would expire the task at
/// once.
std::expected<std::chrono::milliseconds, std::string> parse_ttl(std::string_view text) {
    auto ttl = parse_duration(text);
    if (ttl && ttl->count() == 0)
        return std::unexpected(
            "0 would drop each task immediately unless a worker is idle; for no expiry, omit "
            "--ttl");
    return ttl;
}

std::expected<std::chrono::system_clock::time_point, std::string>
parse_begin(const std::string& text) {
    const auto found = parse_time_point(text);
    if (!found)
        return std::unexpected(found.error());
    const auto now =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    if (*found > now + 10 * duration_max)
        return std::unexpected(std::format("'{}' is more than a hundred years away", text));
    return *found;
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

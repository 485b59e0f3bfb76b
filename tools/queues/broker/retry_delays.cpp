#include <queues/broker/retry_delays.hpp>

#include <common/task_format/format.hpp>
#include <common/units/duration.hpp>

#include <algorithm>
#include <cstddef>
#include <format>
#include <string_view>

namespace taskwire::tools {

std::expected<retry_delays, std::string> parse_retry_delays(const std::string& text) {
    retry_delays found{.times = {}, .repeats_last = text.ends_with('*')};
    std::string_view rest = text;
    rest.remove_suffix(found.repeats_last ? 1 : 0);
    while (text != "none") {
        const std::size_t comma = std::min(rest.find(','), rest.size());
        const std::string_view item = rest.substr(0, comma);
        const auto delay = parse_positive_duration(item);
        if (!delay)
            return std::unexpected(delay.error());
        if (*delay > retry_delay_max)
            return std::unexpected(
                std::format("'{}' is longer than the broker's maximum delay of {}", item,
                            format_duration(retry_delay_max)));
        found.times.push_back(*delay);
        if (comma == rest.size())
            break;
        rest.remove_prefix(comma + 1);
    }
    return found;
}

std::string spell_retry_delays(const retry_delays& delays) {
    std::string result;
    for (const std::chrono::milliseconds each : delays.times)
        result += (result.empty() ? "" : ",") + spell_duration(each);
    return result.empty() ? "none" : result + (delays.repeats_last ? "*" : "");
}

} // namespace taskwire::tools

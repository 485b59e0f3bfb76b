#include <queues/broker/retry_delays.hpp>

#include <common/task_format/format.hpp>
#include <common/units/duration.hpp>

#include <algorithm>
#include <cstddef>
#include <format>
#include <string_view>
#include <utility>

namespace taskwire::tools {

std::string parse_retry_delays(const std::string& text, retry_delays& out) {
    retry_delays found{.times = {}, .repeats_last = text.ends_with('*')};
    std::string_view rest = text;
    rest.remove_suffix(found.repeats_last ? 1 : 0);
    while (text != "none") {
        const std::size_t comma = std::min(rest.find(','), rest.size());
        const std::string_view item = rest.substr(0, comma);
        std::string fault = parse_positive_duration(item, found.times.emplace_back());
        if (!fault.empty())
            return fault;
        if (found.times.back() > retry_delay_max)
            return std::format("'{}' is longer than the broker's maximum delay of {}", item,
                               format_duration(retry_delay_max));
        if (comma == rest.size())
            break;
        rest.remove_prefix(comma + 1);
    }
    out = std::move(found);
    return {};
}

std::string spell_retry_delays(const retry_delays& delays) {
    std::string result;
    for (const std::chrono::milliseconds each : delays.times)
        result += (result.empty() ? "" : ",") + spell_duration(each);
    return result.empty() ? "none" : result + (delays.repeats_last ? "*" : "");
}

} // namespace taskwire::tools

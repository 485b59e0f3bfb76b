#include <commands/schedule/history.hpp>

#include <format>
#include <sstream>

namespace taskwire::tools::schedule {

std::string history::encode() const {
    std::string text = std::format("{}\n", revision);
    for (const auto& [key, list] : ranges)
        for (const auto& [after, until] : list)
            text += std::format("{} {} {}\n", key, after.time_since_epoch().count(),
                                until.time_since_epoch().count());
    return text;
}

std::optional<history> history::decode(std::string_view text) {
    constexpr std::int64_t year_10000 = 253'402'300'800;
    std::istringstream words{std::string(text)};
    history result;
    if (!(words >> result.revision))
        return std::nullopt;
    for (std::string key; words >> key;) {
        std::int64_t after = 0;
        std::int64_t until = 0;
        if (!(words >> after >> until) || after < 0 || after > until || until >= year_10000)
            return std::nullopt;
        result.ranges[key].push_back(
            {instant{std::chrono::seconds{after}}, instant{std::chrono::seconds{until}}});
    }
    return result;
}

} // namespace taskwire::tools::schedule

#include <common/cli/log_record.hpp>

#include <common/units/time_point.hpp>

#include <chrono>
#include <ctime>
#include <format>

namespace taskwire::tools {

namespace {

/// RFC 3339, in UTC.
std::string time_stamp() {
    const auto now = std::chrono::system_clock::now();
    const std::time_t seconds = std::chrono::system_clock::to_time_t(now);
    return std::format("{}.{:03}Z", format_utc_time(seconds, "%FT%T"),
                       now.time_since_epoch() / std::chrono::milliseconds{1} % 1000);
}

} // namespace

log_record::log_record(std::string_view level, std::string_view event) {
    text("time", time_stamp()).text("level", level).text("event", event);
}

std::string message_json(std::string_view level, std::string_view text, std::string_view remedy) {
    return log_record(level, "message").text("message", text).text("remedy", remedy).line();
}

} // namespace taskwire::tools

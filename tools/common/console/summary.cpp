#include <common/console/summary.hpp>

#include <common/units/duration.hpp>
#include <common/units/number.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools {

namespace {

std::string render_elapsed(std::chrono::milliseconds elapsed) {
    return elapsed < std::chrono::minutes(1)
               ? std::format("{:.1f} s", static_cast<double>(elapsed.count()) / 1000.0)
               : format_duration(elapsed);
}

} // namespace

std::string render(const producer_summary& summary) {
    std::string line =
        std::format("{} confirmed, {} returned, {} nacked, {} unknown", summary.confirmed,
                    summary.returned, summary.nacked, summary.unknown);
    if (summary.refused > 0)
        line += std::format(", {} refused here", summary.refused);
    if (summary.unsent > 0)
        line += std::format(", {} not sent", summary.unsent);
    line += std::format(" in {}", render_elapsed(summary.elapsed));
    if (summary.confirmed > 0) {
        // A run below one millisecond must not divide by zero.
        const double s =
            static_cast<double>(std::max<std::int64_t>(summary.elapsed.count(), 1)) / 1000.0;
        line += std::format(" ({}, {})", format_rate(static_cast<double>(summary.confirmed) / s),
                            format_byte_rate(static_cast<double>(summary.body_bytes) / s));
    }
    return line;
}

std::string render(const result_counts& results, std::chrono::milliseconds elapsed) {
    return std::format("{} done, {} failed, {} missing in {}", results.done, results.failed,
                       results.missing, render_elapsed(elapsed));
}

std::string render(const worker_summary& summary) {
    std::string line = std::format("{} ok", summary.ok);
    if (summary.retried) {
        line += std::format(", {} retried", *summary.retried);
        if (summary.next_retry_in)
            line += std::format(" (next in {})", format_duration(*summary.next_retry_in));
    }
    line += std::format(", {} failed", summary.failed);
    if (summary.failed > 0 && !summary.failed_queue.empty())
        line += std::format(" ({})", summary.failed_queue);
    if (summary.returned)
        line += std::format(", {} returned", *summary.returned);
    line += std::format(" in {}; busy {:.0f}%", render_elapsed(summary.elapsed),
                        std::clamp(summary.busy_share, 0.0, 1.0) * 100.0);
    if (summary.p50 && summary.p99) {
        line += std::format("; p50 {} p99 {}", format_duration(*summary.p50),
                            format_duration(*summary.p99));
    }
    return line;
}

} // namespace taskwire::tools

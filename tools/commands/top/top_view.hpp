#pragma once

#include <commands/top/trend.hpp>
#include <queues/stats/queue_status.hpp>

#include <cstddef>
#include <string>
#include <vector>

/// The output of `top`, as pure functions.
namespace taskwire::tools::stats {

struct top_state {
    std::string broker = {}; // the broker's hosts
    std::string time = {};   // the time of the last sample
    std::string outage = {}; // why the last sample failed; "" if it succeeded
    std::vector<queue_status> queues = {};
    std::vector<trend> trends = {}; // in the order of `queues`
};

struct screen_size {
    std::size_t width = 80;
    std::size_t height = 24;
};

/// Returns the screen as at most `size.height` lines, none wider than `size.width`.
std::vector<std::string> render_screen(const top_state& state, screen_size size, bool has_color);

/// A line for each queue, for a log or a pipe.
std::string render_plain(const top_state& state);

} // namespace taskwire::tools::stats

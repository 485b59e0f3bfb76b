#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string>

#include <taskwire/message.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {

/// What a retry depends on. It outlives a delivery that the handler has moved away.
struct delivery_attempt {
    explicit delivery_attempt(const delivery& message)
        : id(message.id()), is_redelivered(message.redelivered()) {
        if (!is_redelivered) // then any counts were copied from another queue
            return;
        consumer_tag = message.consumer_tag();
        delivery_count = message.delivery_count();
        acquired_count = message.acquired_count();
    }

    delivery_id id;
    bool is_redelivered;
    std::string consumer_tag;
    std::uint64_t delivery_count = 0;
    std::uint64_t acquired_count = 0;
};

/// The least time between a handler's failure and the requeue of its delivery.
///
/// With the default options it grows, so that the 20 requeues that RabbitMQ 4 allows by default
/// take over ten minutes. It stays below a minute, the shortest acknowledgement timeout that
/// RabbitMQ supports.
inline std::chrono::milliseconds retry_pause(const run_options& options,
                                             const delivery_attempt& attempt,
                                             std::chrono::milliseconds pause_max) {
    constexpr std::array seconds_by_failures{1, 1, 1, 1, 1, 8, 16, 32, 50};
    if (options.requeue_pause != run_options{}.requeue_pause || options.deferred_count_max == 0)
        return options.requeue_pause;
    std::uint64_t failure_count = attempt.delivery_count;
    if (options.on_throw == on_throw::requeue_uncounted)
        failure_count = std::max(failure_count, attempt.acquired_count);
    const auto index = std::min<std::uint64_t>(failure_count, seconds_by_failures.size() - 1);
    const std::chrono::milliseconds pause =
        std::chrono::seconds{seconds_by_failures[static_cast<std::size_t>(index)]};
    return std::clamp(pause_max, options.requeue_pause, pause);
}

} // namespace taskwire::detail

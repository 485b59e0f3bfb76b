#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include <taskwire/message.hpp>
#include <taskwire/proto/saturating.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {

/// What a retry depends on. It outlives a delivery that the handler has moved away.
struct delivery_attempt {
    explicit delivery_attempt(const delivery& message)
        : id(message.id()),
          received_at(message.received_at_),
          is_redelivered(message.redelivered()) {
        if (!is_redelivered) // then any counts were copied from another queue
            return;
        consumer_tag = message.consumer_tag();
        delivery_count = message.delivery_count();
        acquired_count = message.acquired_count();
    }

    delivery_id id;
    time_point received_at;
    bool is_redelivered;
    std::string consumer_tag;
    std::uint64_t delivery_count = 0;
    std::uint64_t acquired_count = 0;
};

/// What limits the time for which a consumer holds a failed delivery.
struct retry_limits {
    /// Only a quorum queue has a delivery limit; in another, the counts of a message are copies.
    bool may_be_quorum = true;
    std::optional<std::chrono::milliseconds> consumer_timeout{}; ///< if it is known
};

/// A failed delivery should be back by then. The broker's timeout runs from the delivery, and half
/// of it is kept in reserve.
inline time_point latest_requeue(const delivery_attempt& attempt, const retry_limits& limits) {
    if (!limits.consumer_timeout)
        return never;
    return proto::saturating_add(attempt.received_at, *limits.consumer_timeout / 2);
}

/// The first time at which a delivery whose handler fails `now` may be requeued: never before
/// `requeue_pause` is over.
///
/// With the default options the pause grows, so that the 20 requeues that RabbitMQ 4 allows by
/// default take over ten minutes. A grown pause ends within a minute of the delivery, which is the
/// shortest acknowledgement timeout that RabbitMQ supports.
inline time_point earliest_requeue(const run_options& options, const delivery_attempt& attempt,
                                   const retry_limits& limits, time_point now) {
    constexpr std::array seconds_by_failures{1, 1, 1, 1, 1, 8, 16, 32, 50};
    const auto shortest = proto::saturating_add(now, options.requeue_pause);
    if (options.requeue_pause != run_options{}.requeue_pause || options.deferred_count_max == 0 ||
        !limits.may_be_quorum)
        return shortest;
    std::uint64_t failure_count = attempt.delivery_count;
    if (options.on_throw == on_throw::requeue_uncounted)
        failure_count = std::max(failure_count, attempt.acquired_count);
    const auto index = std::min<std::uint64_t>(failure_count, seconds_by_failures.size() - 1);
    const std::chrono::seconds pause{seconds_by_failures[static_cast<std::size_t>(index)]};
    const std::chrono::seconds longest{seconds_by_failures.back()};
    return std::max(shortest, std::min({now + pause, attempt.received_at + longest,
                                        latest_requeue(attempt, limits)}));
}

} // namespace taskwire::detail

#pragma once

#include <taskwire/detail/consuming/consumer_core.hpp>

namespace taskwire::detail {

/// The number of deliveries that keeps so many handlers busy.
std::uint16_t demand_of(std::uint16_t handler_count, const std::optional<batch_options>& batching);

/// Prepares a consumer for so many handlers at a time, and raises its prefetch if they need more.
/// Changes nothing if it fails.
failure set_up_run(consumer_core& consumer, std::uint16_t handler_count,
                   const std::optional<batch_options>& batching);

} // namespace taskwire::detail

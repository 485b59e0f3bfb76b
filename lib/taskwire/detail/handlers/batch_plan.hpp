#pragma once

#include <cstdint>
#include <optional>

#include <taskwire/detail/handlers/consumer_port.hpp>

/// Which deliveries make up a batch, and what prefetch the handlers need. Nothing here does I/O.
namespace taskwire::detail {

/// The handlers of one consumer.
struct handler_demand {
    std::uint16_t handler_count = 0;
    std::optional<batch_options> batching{};
    /// The prefetch may be raised to this multiple of `delivery_count`; with 0 it is left alone.
    std::uint16_t prefetch_factor = 0;

    /// The number of deliveries of this size that keeps all handlers busy.
    std::uint16_t delivery_count(std::size_t delivery_size = 0) const;
};

/// A message that its queue has redelivered twice may be the one that crashes the program.
bool is_crash_suspect(const delivery& message);

/// True if no further delivery can join the batch at the front. One must be ready.
bool is_batch_complete(const batch_options& options, const consumer_status& status);
/// The number of deliveries in that batch as it is now.
std::size_t batch_size(const batch_options& options, const proto::ring<delivery>& ready);

} // namespace taskwire::detail

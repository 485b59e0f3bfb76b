#pragma once

#include <cstdint>
#include <string_view>

#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/detail/broker/declared_queue.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/message.hpp>

/// Which deliveries have to be saved. A client cannot read policies, so it assumes the default
/// limit. Nothing here does I/O.
namespace taskwire::detail {

/// A message is saved at this delivery count. The margin below the default limit of 20 allows for
/// crashes while the message is being copied.
inline constexpr std::uint64_t saving_count = 15;
/// From this count on, the client hands no delivery to the program until the message is saved, even
/// if the copy's confirm is overdue.
inline constexpr std::uint64_t urgent_saving_count = 18;

/// How the default delivery limit threatens a delivery.
enum class limit_risk : std::uint8_t {
    none,
    near_limit,   ///< it is saved instead of handed over
    last_attempt, ///< it is saved too; one more failure would discard it
    over_limit,   ///< any requeue discards it; it is handed over, and saved instead of requeued
};

/// True if the broker's default delivery limit may discard the queue's messages: the program has
/// declared neither a limit nor a dead-letter exchange.
bool has_default_limit(const declared_queue& queue, const broker_facts& facts);
/// False for all deliveries that `risk_of` need not see.
bool is_near_limit(bool is_redelivered, table_view headers);
/// For a redelivery from a quorum queue.
limit_risk risk_of(const delivery& message, std::string_view queue, const broker_facts& facts);

/// True if `answer`, the broker's answer to `stream_position::probe`, shows that the queue is not a
/// quorum queue. The check is needed because a message in a classic queue, which has no limit, can
/// carry a delivery count that a publisher has copied.
bool rules_out_quorum(const failure& answer);

} // namespace taskwire::detail

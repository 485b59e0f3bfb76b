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

/// A message is saved at this delivery count. The margin outlasts crashes during the copy.
inline constexpr std::uint64_t saving_count = 15;
/// From this count on, nothing else runs until the message is saved.
inline constexpr std::uint64_t urgent_saving_count = 18;

/// How the default delivery limit threatens a delivery.
enum class limit_risk : std::uint8_t {
    none,
    near_limit,   ///< it is saved instead of handed over
    last_attempt, ///< likewise, and one more failure discards it
    over_limit,   ///< any return discards it, so it is handed over, and saved if it goes back
};

/// Could the queue discard messages without the program having chosen that?
bool has_default_limit(const declared_queue& queue, const broker_facts& facts);
/// False for all deliveries that `risk_of` need not see.
bool is_near_limit(bool is_redelivered, table_view headers);
/// For a redelivery from a quorum queue.
limit_risk risk_of(const delivery& message, std::string_view queue, const broker_facts& facts);

/// A classic queue has no limit, but its messages can have a count that a publisher has copied.
/// `answer` is the broker's to `stream_position::probe`.
bool rules_out_quorum(const failure& answer);

} // namespace taskwire::detail

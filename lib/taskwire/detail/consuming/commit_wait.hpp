#pragma once

#include <memory>

#include <taskwire/detail/consuming/consumer_core.hpp>

namespace taskwire::detail {

/// True if the consumer has ended, and closing its channel now could drop settlements that a
/// quorum queue has not committed. See proto::pending_settlements.
bool needs_commit_wait(const consumer_core& consumer);

/// Calls `done` when the queue has committed the consumer's settlements, or when a check of the
/// queue fails. After one second it gives up and closes the channel. Call it only on the strand.
void wait_for_commit(std::shared_ptr<consumer_core> consumer, close_callback done);

} // namespace taskwire::detail

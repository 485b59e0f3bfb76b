#pragma once

#include <functional>

#include <taskwire/detail/async/callback.hpp>

namespace taskwire::detail {

/// The copies for failed and retry queues that must be stored before a connection or a client ends.
/// `copy_writer` provides the functions.
/// *Thread safety*: only on the strand.
struct pending_copies {
    /// Saves the messages that closing the connection would lose. Calls back when all copies are
    /// confirmed, or when `flush_timeout` has passed without a confirm.
    std::function<void(callback<>)> flush;
    /// Stops waiting, and reports each copy that is not confirmed yet.
    std::function<void()> give_up;
};

} // namespace taskwire::detail

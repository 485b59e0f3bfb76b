#pragma once

#include <functional>

#include <taskwire/detail/async/callback.hpp>

namespace taskwire::detail {

/// The copies for failed and retry queues that must be stored before a connection or a client ends.
/// `copy_writer` provides the functions.
/// *Thread safety*: only on the strand.
struct pending_copies {
    /// Saves the messages that the end would lose. Calls back when all copies are confirmed, or
    /// `flush_timeout` has passed without a confirm.
    std::function<void(callback<>)> flush;
    /// The end has come: each copy that is not confirmed yet is reported.
    std::function<void()> give_up;
};

} // namespace taskwire::detail

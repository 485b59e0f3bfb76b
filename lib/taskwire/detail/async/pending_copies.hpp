#pragma once

#include <taskwire/detail/async/callback.hpp>

namespace taskwire::detail {

/// The copies for failed queues that must be stored before a consumer, a connection or a client
/// ends. `consuming/` implements it.
/// *Thread safety*: only on the strand.
class pending_copies {
  public:
    pending_copies(const pending_copies&) = delete;
    pending_copies& operator=(const pending_copies&) = delete;
    virtual ~pending_copies() = default;

    /// Saves the messages that the end would lose. Calls back when all copies are confirmed, or
    /// `flush_timeout` has passed without a confirm.
    virtual void flush(callback<> done) = 0;
    /// The end has come: each copy that is not confirmed yet is reported.
    virtual void give_up() = 0;

  protected:
    pending_copies() = default;
};

} // namespace taskwire::detail

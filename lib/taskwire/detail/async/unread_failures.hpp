#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <system_error>

#include <taskwire/failure.hpp>

namespace taskwire::detail {

class completion_queue;
class failure_ledger;

/// The publisher or work queue of a failure. Only its identity is used.
using failure_source = std::weak_ptr<const void>;

/// Accompanies the failure of a message to the program. If it is destroyed unread, it logs the
/// failure, once for each error code, and leaves it for a close to report.
///
/// *Lifetimes*: it may outlive its client and the io_context.
/// *Thread safety*: may be used and destroyed on any thread.
class failure_notice {
  public:
    failure_notice(std::shared_ptr<failure_ledger> ledger, failure_source source,
                   std::error_code code, std::string text);
    failure_notice(const failure_notice&) = delete;
    failure_notice& operator=(const failure_notice&) = delete;
    ~failure_notice();

    void mark_read() { is_read_.store(true, std::memory_order_relaxed); }
    /// The library holds the failure for the program, so a close reports it if it is still unread.
    void mark_held();

  private:
    friend failure_ledger;

    std::shared_ptr<failure_ledger> ledger_;
    failure_source source_;
    std::error_code code_;
    std::string text_;
    std::atomic<bool> is_read_ = false;
    bool is_held_ = false;
};

/// The failures of a client or a connection that the program has not read.
///
/// *Thread safety*: only on the strand.
class unread_failures {
  public:
    unread_failures() = default;
    unread_failures(const unread_failures&) = delete;
    unread_failures& operator=(const unread_failures&) = delete;
    ~unread_failures();

    /// `queue` is the one whose records own this object. Returns null for a cancellation, and for a
    /// message that a flush has given up, because the flush reports that.
    std::unique_ptr<failure_notice> watch(completion_queue& queue, failure_source source,
                                          std::error_code code, std::string text);
    /// Summarises the unread failures in one failure, for a close to report. The result is empty if
    /// there are none. Each failure is reported only once.
    failure take(const failure_source& source);
    failure take_all();
    /// Treats the held failures as destroyed, because `std::exit` will not destroy them.
    void discard_held();

  private:
    std::shared_ptr<failure_ledger> ledger_; ///< null until the first failure
};

} // namespace taskwire::detail

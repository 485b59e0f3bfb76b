#pragma once

#include <broker/carrier.hpp>
#include <io/wake_up.hpp>
#include <task_format/roll_call.hpp>

#include <taskwire/connection.hpp>
#include <taskwire/rpc_client.hpp>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::status {

/// The roll call of one queue.
struct roll_call {
    std::string address;            // the queue from which its workers take questions
    std::size_t listener_count = 0; // its consumers
    std::optional<bool> is_paused = {};
    bool is_probe = false; // that queue was missing, and one question checks whether it still is

    std::vector<worker_report> answers = {};
    std::optional<error> refusal = {}; // why the questions could not be sent
    bool is_unroutable = false;        // there is no queue at the address
};

/// Asks workers, on a connection of its own, because an alarm blocks one that publishes. At a limit
/// on connections it shares the carrier's instead. A worker needs a connection to answer, so a
/// silent worker is also a sign of that limit.
/// *Lifetimes*: it must outlive its coroutines; the carrier is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_caller {
  public:
    roll_caller(const strand& executor, connect_options to, carrier& by);

    /// Returns when all listeners have answered, or after `time_max`.
    asio::awaitable<void> ask(std::span<roll_call> calls, std::chrono::milliseconds time_max);
    /// Closes its channel. The next one is on `borrowed`, or with the carrier if that is null.
    void share(client borrowed);
    /// True if an alarm has ended the sharing since then.
    bool has_blocked_carrier() const { return has_blocked_carrier_; }
    /// For good, and without waiting.
    void close();

  private:
    asio::awaitable<void> open();
    asio::awaitable<void> review_sharing(std::span<roll_call> calls);
    void send_questions(roll_call& call, std::chrono::milliseconds time_max);

    strand strand_;
    carrier& by_;
    connect_options to_;
    connection connection_;                                       // its own
    std::shared_ptr<bool> is_blocked_ = std::make_shared<bool>(); // that connection
    client borrowed_;
    rpc_client rpc_;
    wake_up answered_;
    std::size_t open_count_ = 0; // of questions
    bool shares_ = false;
    bool has_blocked_carrier_ = false;
    bool is_closed_ = false;
};

} // namespace taskwire::tools::status

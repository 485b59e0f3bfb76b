#pragma once

#include <common/io/wake_up.hpp>
#include <queues/broker/connection_pool.hpp>
#include <queues/stats/queue_status.hpp>

#include <taskwire/rpc_client.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

/// The roll call of one queue.
struct roll_call {
    std::string address;            // the queue from which the workers take questions
    std::size_t listener_count = 0; // the number of consumers on `address`
    std::string question = make_question(std::nullopt);
    roll_call_coverage coverage = roll_call_coverage::complete;

    std::vector<worker_report> answers = {};
    std::optional<error> refusal = {}; // why the questions could not be sent
    bool is_unroutable = false;        // there is no queue at the address
};

/// Sends roll calls to workers, and collects the answers. It uses the control connection at first,
/// and a separate connection once an alarm has blocked the control connection.
/// *Lifetimes*: it must outlive its coroutines; the pool is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_caller {
  public:
    explicit roll_caller(connection_pool& pool) : pool_(pool), answered_(pool.executor()) {}

    /// Returns when all listeners have answered, or after `time_max`.
    asio::awaitable<void> ask(std::span<roll_call> calls, std::chrono::milliseconds time_max);
    /// True if an alarm has blocked the last roll call.
    bool was_blocked() const { return was_blocked_; }
    /// Closes the channel, and the separate connection if there is one, until the next roll call.
    asio::awaitable<void> disconnect();
    /// Like disconnect(), but permanent, and does not wait for the broker.
    void close();

  private:
    asio::awaitable<void> open();
    void send_questions(roll_call& call, std::chrono::milliseconds time_max);

    connection_pool& pool_;
    purpose use_ = purpose::control;
    rpc_client rpc_;
    wake_up answered_;
    std::size_t open_count_ = 0; // questions that await an answer
    std::chrono::steady_clock::time_point silent_until_ = {};
    bool was_blocked_ = false;
};

} // namespace taskwire::tools::stats

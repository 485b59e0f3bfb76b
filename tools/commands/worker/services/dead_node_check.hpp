#pragma once

#include <commands/worker/scheduler/lost_deliveries.hpp>
#include <commands/worker/services/service_context.hpp>
#include <queues/stats/status_reader.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::worker {

/// Finds out for --exit-when-empty whether a dead node may still hold tasks of one queue, which
/// then looks empty. The broker goes on counting that node's consumers, so the check looks for a
/// consumer that no worker accounts for. The check runs only after the worker has lost deliveries.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class dead_node_check {
  public:
    dead_node_check(const service_context& context, const work_queue& queue)
        : context_(context), queue_(queue) {}

    scheduling::lost_deliveries& deliveries() { return deliveries_; }
    /// Call it when the connection is lost, before the scheduler learns of the loss.
    void on_disconnected();
    /// Call it when the queue is empty. *Errors*: throws taskwire::error.
    asio::awaitable<bool> may_hold_tasks();
    /// Returns the queue's counts and workers. *Errors*: throws taskwire::error.
    asio::awaitable<stats::queue_status> call_roll();

  private:
    /// Returns nothing if the broker has given no reliable count.
    asio::awaitable<std::optional<std::uint64_t>> count_unexplained_consumers();
    asio::awaitable<bool> is_quorum_queue();
    void give_up(const std::string& obstacle);

    const service_context& context_;
    const work_queue& queue_;
    scheduling::lost_deliveries deliveries_;
    std::optional<stats::status_reader> reader_;
    bool is_known_as_quorum_ = false;
    bool is_announced_ = false; // whether the current wait has been logged
};

} // namespace taskwire::tools::worker

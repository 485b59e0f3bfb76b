#pragma once

#include <commands/worker/publish/marker_publisher.hpp>
#include <commands/worker/scheduler/leases.hpp>
#include <common/console/reporter.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/control_channel.hpp>

#include <taskwire/message.hpp>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Executes the broker requests for leases. A lease keeps the copy of a long-running task in a
/// queue of its own.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class lease_client {
  public:
    /// `time` is the lease time, after which the broker returns a copy to the work queue `queue`.
    lease_client(control_channel& by, uuid_source& ids, std::string queue,
                 std::chrono::milliseconds time, reporter& say)
        : by_(by),
          ids_(ids),
          queue_(std::move(queue)),
          time_(time),
          say_(say),
          markers_(by, queue_, ids.next(), time, say) {}

    /// `task` is the leased task, and `id` is its id.
    asio::awaitable<scheduling::lease_answer>
    execute(scheduling::action::lease step, std::shared_ptr<const delivery> task, std::string id);
    /// Deletes a lease queue with its contents. Returns the error if the deletion fails.
    asio::awaitable<std::optional<error>> remove(std::string queue);
    /// The lease queues that this client has declared and not deleted. Only the newest few hundred
    /// are listed.
    const std::vector<std::string>& queues() const { return declared_; }

  private:
    asio::awaitable<void> declare(scheduling::lease_answer& answer);
    asio::awaitable<bool> publish(const scheduling::action::lease& step, const delivery& task,
                                  const std::string& id);
    asio::awaitable<std::optional<std::uint64_t>>
    take_oldest(const scheduling::action::lease& step);
    void tell(const std::string& queue, const std::string& problem);

    control_channel& by_;
    uuid_source& ids_;
    std::string queue_;
    std::chrono::milliseconds time_;
    reporter& say_;
    marker_publisher markers_;
    std::vector<std::string> declared_;
};

} // namespace taskwire::tools::worker

#pragma once

#include <commands/worker/scheduler/scheduler.hpp>
#include <commands/worker/worker_options.hpp>
#include <queues/broker/connection_pool.hpp>
#include <queues/broker/side_channel.hpp>

namespace taskwire::tools::worker {

/// The condition under which a request can block or close the connection that carries it.
enum class request_risk {
    none,
    alarm,          // the request publishes, so a broker alarm can block it
    without_leader, // a basic.get, which can close the connection if the queue has no leader
    always,         // any refusal can close the connection; see refusal_may_overflow
};

/// The connection pool of a worker. RabbitMQ closes a connection that exceeds a limit on channels,
/// so services open no channel on the main connection while a task is running, unless the control
/// connection is unusable. *Lifetimes*: the scheduler is borrowed.
class connections : public connection_pool {
  public:
    connections(const strand& executor, const connect_options& target,
                const worker_options& options, const scheduling::scheduler& tasks, reporter& log);

    control_channel& control() { return control_; }
    asio::awaitable<side_channel> open_side_channel(request_risk risk = request_risk::none);
    /// True if the broker may close the connection when it refuses a request about one of the
    /// worker's queues; see refusal_may_overflow.
    bool may_overflow() const { return may_overflow_; }
    /// True if a service may open a channel on the main connection now.
    bool may_use_main() const {
        return !is_short_of_channels() && !may_overflow_ && !tasks_.has_tasks_in_progress();
    }
    /// Returns the broker's refusal if the user may not publish to queues, and otherwise "".
    asio::awaitable<std::string> find_publish_refusal();

  private:
    const scheduling::scheduler& tasks_;
    control_channel control_{*this};
    bool may_overflow_;
    bool may_publish_ = false; // a probe has shown that the user may publish
};

} // namespace taskwire::tools::worker

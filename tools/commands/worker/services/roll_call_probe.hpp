#pragma once

#include <commands/worker/service.hpp>
#include <commands/worker/services/service_context.hpp>

#include <functional>

namespace taskwire::tools::worker {

/// Finds out when the node of QUEUE.roll-call is back. The probe is idle until start(). It uses a
/// separate connection, because the broker may hold each request for a minute.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_call_probe : public service {
  public:
    roll_call_probe(const service_context& context, const work_queue& queue,
                    std::function<void()> on_back);

    asio::awaitable<void> run();
    /// Call it when QUEUE.roll-call has become unavailable.
    void start();
    void cancel() { is_waiting_ = false; }
    /// True from start() until the queue has answered.
    bool is_waiting() const { return is_waiting_; }

  private:
    asio::awaitable<bool> is_back();
    bool holds_hidden_tasks() const;

    const service_context& context_;
    const work_queue& queue_;
    std::function<void()> on_back_;
    bool is_waiting_ = false;
};

} // namespace taskwire::tools::worker

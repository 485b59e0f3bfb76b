#pragma once

#include <broker/carrier.hpp>
#include <broker/connection_watch.hpp>
#include <console/reporter.hpp>
#include <scheduler/task_event.hpp>
#include <worker/driver.hpp>
#include <worker/work_queue.hpp>

#include <asio/steady_timer.hpp>

#include <cstddef>
#include <optional>

namespace taskwire::tools::worker {

/// Asks the broker whether any of a worker's tasks is left, and from time to time whether those in
/// retry queues are still there. It decides nothing.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_probe {
  public:
    struct finding {
        bool is_empty = false;
        std::optional<advice> refusal = {}; // the user may not see it, so it will never be empty
    };

    queue_probe(const strand& executor, work_queues& queues, driver& tasks, carrier& by,
                const connection_watch& connection, reporter& say)
        : queues_(queues),
          driver_(tasks),
          by_(by),
          connection_(connection),
          say_(say),
          next_check_(executor) {}

    /// Notes where the copies of tasks are.
    void on_event(const scheduling::task_event& what);

    /// Whether no task is left in a queue or a rung, nor on its way between them.
    asio::awaitable<finding> look_for_tasks();

    /// Calls check_rungs() when that is due, until stop().
    asio::awaitable<void> watch_rungs();
    asio::awaitable<void> check_rungs();
    void stop();
    /// True if tasks that failed here have vanished while they waited.
    bool has_lost_tasks() const;

  private:
    using clock = rungs::clock;

    asio::awaitable<bool> is_queue_empty(std::size_t queue, bool needs_proof);
    asio::awaitable<bool> are_rungs_empty(rungs& which);
    asio::awaitable<bool> are_retries_back();

    work_queues& queues_;
    driver& driver_;
    carrier& by_;
    const connection_watch& connection_;
    reporter& say_;
    asio::steady_timer next_check_;
    bool has_given_up_retries_ = false;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools::worker

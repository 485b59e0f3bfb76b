#pragma once

#include <common/io/async_mutex.hpp>
#include <queues/admin/session.hpp>
#include <queues/stats/roll_call_locator.hpp>
#include <queues/stats/roll_caller.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace taskwire::tools::admin {

/// The roll calls of `taskwire cancel`. They send the selection to each worker, including workers
/// that start meanwhile, renew the selection before it expires, and collect the tasks that the
/// workers have found.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class cancel_call {
  public:
    /// Called once for each task that a worker has found, with the name of that worker.
    using task_handler = std::function<void(const found_task&, const std::string&)>;

    /// *Errors*: throws usage_error if the selection does not fit into a request.
    cancel_call(session& session, stats::roll_call_locator& locator, std::string queue,
                const task_selection& selection, std::chrono::milliseconds answer_time,
                task_handler on_found);

    /// Sends `mode` and the selection to the workers, and waits until they all have the selection
    /// and no selected task is on its way back to a queue. With cancel_mode::end, waits until the
    /// cancelled tasks are in the failed queue. The wait has a time limit.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<void> announce(cancel_mode mode);
    /// Keeps the selection in force until the workers stop finding tasks, but at most for a few
    /// seconds. This catches tasks that had left the queue but had not yet reached a worker.
    asio::awaitable<void> await_deliveries();
    /// Renews the selection until close().
    asio::awaitable<void> keep_alive();
    /// Makes announce() and await_deliveries() return without waiting for further tasks.
    void hurry() { is_hurried_ = true; }
    void close();

    /// True if a worker has exited or disconnected while it held selected tasks. Those tasks may be
    /// back in the queue.
    bool has_lost_worker() const { return has_lost_worker_; }
    bool has_reached_all() const { return refusals_.empty() && problem_.empty(); }
    /// Warns of workers that have not taken part. Returns false if a worker is still ending a
    /// cancelled task.
    bool report() const;

  private:
    asio::awaitable<void> ask();
    asio::awaitable<void> find_listeners(stats::roll_call& call);
    void add_answer(const worker_report& answer);
    /// The index of the first part of the selection that some worker lacks, or the number of parts
    /// if there is nothing to send.
    std::uint64_t next_part() const;
    bool is_settled(const cancel_progress& progress) const;

    struct participant {
        std::string name;
        cancel_progress progress;
        bool has_answered = true; // in the last roll call
    };

    session& session_;
    stats::roll_call_locator& locator_;
    std::string queue_;
    std::chrono::milliseconds answer_time_;
    task_handler on_found_;
    std::vector<task_selection> parts_;
    cancel_request request_;
    stats::roll_caller caller_;
    async_mutex roll_call_mutex_;
    wake_up closed_;
    std::map<std::string, participant> workers_;  // by worker id
    std::map<std::string, std::string> refusals_; // why a worker takes no part, by its name
    std::string problem_;                         // why the last roll call was incomplete
    bool has_lost_worker_ = false;
    bool is_hurried_ = false;
    bool is_closed_ = false;
};

} // namespace taskwire::tools::admin

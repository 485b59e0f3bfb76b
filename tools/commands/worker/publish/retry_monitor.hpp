#pragma once

#include <commands/worker/queue_counter.hpp>
#include <commands/worker/service.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/connection_watch.hpp>

#include <chrono>
#include <cstdint>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

/// Watches the retry queues of one work queue. The monitor keeps those queues from expiring, and
/// reports an error if one of them is deleted while it holds tasks of this worker.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class retry_monitor : public service {
  public:
    retry_monitor(const strand& executor, queue_counter& counter, const connection_watch& outages,
                  reporter& log, std::string queue, std::vector<std::chrono::milliseconds> delays);

    /// `command` is the rabbitmqctl command for a safe policy. It is suggested when tasks were
    /// lost.
    void set_policy(std::string command) { policy_ = std::move(command); }

    asio::awaitable<void> run();
    /// Checks only the retry queues that this worker has seen or used, because the broker logs an
    /// error for each request about a missing queue. Once the monitor is stopped, it checks only
    /// the queues that hold tasks of this worker.
    asio::awaitable<void> check();

    /// Call it when the retry queue `name` has confirmed a task of this worker. The task will wait
    /// there for `at_least` or longer.
    void on_retry(const std::string& name, std::chrono::milliseconds at_least);
    /// Call it when the retry queue `name` turns out to have been deleted.
    void on_missing(const std::string& name);

    /// True if a task may be moving from a retry queue to the work queue. For a moment, the broker
    /// counts such a task in neither queue.
    bool may_be_moving() const { return clock::now() < moving_until_; }
    /// Returns a lower bound on the waiting tasks. It is 0 only if no task waits in a retry queue
    /// or is on its way back, and empty if that is unknown. *Errors*: throws taskwire::error.
    asio::awaitable<std::optional<std::uint64_t>> count_waiting();
    /// False if count_waiting() has seen that there is no queue of lease markers.
    bool may_have_marker_queue() const { return may_have_marker_queue_; }
    /// True if tasks of this worker have vanished while they waited.
    bool has_lost_tasks() const { return has_lost_tasks_; }

    /// The retry queues that this worker has used or seen.
    std::vector<std::string> known_queues() const;
    /// Like on_missing(), and the queue is not asked about until it is used again.
    void forget(const std::string& name);

  private:
    struct retry_queue {
        std::chrono::milliseconds time;
        std::string name;
        std::multiset<clock::time_point> due_times = {}; // when this worker's tasks are due
        bool is_missing = false;
        std::optional<clock::time_point> renewed_at = {};
        int failure_count = 0; // consecutive failed checks
    };

    clock::time_point next_check_at() const;
    /// Returns nothing if the queue does not answer.
    asio::awaitable<std::optional<std::uint32_t>> count(retry_queue& which, proof demand);
    asio::awaitable<void> renew(retry_queue& which, bool has_tasks);
    retry_queue& entry_for(const std::string& name);
    asio::awaitable<std::optional<std::uint64_t>> count_all(std::vector<std::string> names);
    asio::awaitable<std::vector<std::string>> find_other_queues();

    queue_counter& counter_;
    const connection_watch& outages_;
    reporter& log_;
    std::string queue_;
    std::vector<std::chrono::milliseconds> delays_;
    std::string policy_;
    std::list<retry_queue> queues_; // a list, because it grows while coroutines iterate over it
    clock::time_point check_at_ = {};
    clock::time_point moving_until_ = {};
    clock::time_point search_due_ = {};
    bool may_have_marker_queue_ = true;
    bool has_lost_tasks_ = false;
    bool is_forbidden_ = false; // the broker has refused a check, so run() ends
    bool may_renew_ = true;
};

} // namespace taskwire::tools::worker

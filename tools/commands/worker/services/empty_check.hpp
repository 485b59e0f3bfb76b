#pragma once

#include <commands/worker/service.hpp>
#include <commands/worker/services/dead_node_check.hpp>
#include <commands/worker/services/service_context.hpp>
#include <queues/stats/hidden_tasks.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace taskwire::tools::worker {

/// Finds out for --exit-when-empty whether any task is left. As a service, it samples the queues
/// while this worker's retries are due; see stats::hidden_tasks.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class empty_check : public service {
  public:
    struct finding {
        bool is_empty = false;
        std::optional<advice> refusal = {}; // set if the worker cannot check, and must exit
    };

    explicit empty_check(const service_context& context);

    asio::awaitable<void> run();
    /// `retried` must be the event of a task that has been moved to a retry queue.
    void on_retried(const scheduling::task_event& retried);
    void on_delivery(std::size_t queue, const scheduling::task_facts& task);
    /// Call it when the connection is lost, before the scheduler learns of the loss.
    void on_disconnected(const close_reason& reason);
    void on_reconnected();

    /// Whether no task is in a work queue or a retry queue, on its way between them, in the lease
    /// of a dead worker, or held by a dead node.
    asio::awaitable<finding> check();
    /// True if the check has given up on retries that were due, but never returned to their queue.
    bool has_lost_tasks() const { return has_lost_tasks_; }

  private:
    enum class step { work_queue, retry_queues, leases, dead_node, proof, held_back };

    /// The tasks of one queue that have failed in this worker, and have not been delivered to it
    /// again.
    struct own_retries {
        std::multimap<std::pair<std::string, std::uint64_t>, clock::time_point> due_by_attempt;
        stats::hidden_tasks hidden;
        std::uint64_t total = 0; // lower bound on ready tasks plus this worker's deliveries
        /// True if the queue may have been full or unavailable at the last sample.
        std::optional<bool> may_reject;

        clock::time_point needs_samples_from() const;
        /// `is_shared` is true if other workers take tasks from the queue. They may get the retries
        /// that are due or nearly due, so this worker stops expecting those.
        void on_sample(bool may_reject_now, bool is_shared);
    };

    struct outage_record {
        stats::awaited_tasks awaited;
        /// Since when the queue's leader has not answered.
        std::optional<clock::time_point> unanswered_since;
    };

    asio::awaitable<void> sample(const work_queue& queue);
    asio::awaitable<bool> finds_no_task(work_queue& queue, step next);
    asio::awaitable<bool> is_queue_empty(const work_queue& queue, bool needs_proof);
    asio::awaitable<bool> is_proven_empty(const work_queue& queue);
    asio::awaitable<bool> are_retry_queues_empty(work_queue& queue);
    asio::awaitable<bool> are_leases_empty(const work_queue& queue);
    asio::awaitable<void> with_channel(std::function<asio::awaitable<void>()> request);
    void on_outage(const work_queue& queue);
    bool are_retries_back(const work_queue& queue);
    bool are_awaited_tasks_back(const work_queue& queue);

    const service_context& context_;
    std::vector<own_retries> retries_;       // by queue
    std::vector<outage_record> outages_;     // by queue
    std::deque<dead_node_check> dead_nodes_; // by queue
    std::optional<advice> refusal_;          // see finding
    bool is_watching_ = false;               // run() samples periodically and needs no wake()
    /// True if the connection was lost for another reason than a channel limit.
    bool is_broker_away_ = false;
    bool has_lost_tasks_ = false;
};

} // namespace taskwire::tools::worker

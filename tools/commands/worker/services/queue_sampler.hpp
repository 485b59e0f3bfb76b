#pragma once

#include <commands/worker/report/metrics.hpp>
#include <commands/worker/service.hpp>
#include <commands/worker/services/queue_health.hpp>
#include <commands/worker/services/service_context.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Reads the counts of the work queues every few seconds, for --health and the status line. Once
/// /metrics has been scraped, it also counts their retry and failed queues. The broker logs each
/// request for a missing queue as an error, so such a queue is counted again only after the worker
/// has used it.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_sampler : public service {
  public:
    explicit queue_sampler(const service_context& context);

    asio::awaitable<void> run();

    /// The queue's problem, as a phrase that follows its name; "" if there is none.
    std::string problem(std::size_t queue) const;
    /// The number of ready tasks; nothing if the last count has failed or is stale.
    std::optional<std::uint32_t> ready(std::size_t queue) const {
        return queues_[queue].ready(clock::now());
    }
    /// All counts are unknown while ready() is empty or the connection is down.
    health::task_counts counts(std::size_t queue) const;
    void on_scraped() { is_scraped_ = true; }

  private:
    struct related_counts {
        std::optional<std::uint64_t> waiting = {};
        std::optional<std::uint64_t> failed = {};
        clock::time_point due_at = {};
    };
    /// The retry and failed queues that are assumed to exist, because they may hold tasks from
    /// before the worker started. A queue is removed once it is found to be missing.
    struct presumed_queues {
        std::optional<std::set<std::string>> retry_queues = {}; // listed at the first count
        bool has_failed_queue = true;
    };

    asio::awaitable<void> sample(const work_queue& queue);
    asio::awaitable<void> sample_related();
    asio::awaitable<std::optional<std::uint64_t>> count_waiting(work_queue& queue);
    asio::awaitable<std::optional<std::uint64_t>> count_failed(work_queue& queue);
    asio::awaitable<queue_answer> count_related(std::string name);

    const service_context& context_;
    std::vector<health::queue_health> queues_;
    std::vector<related_counts> related_;
    std::vector<presumed_queues> presumed_;
    std::set<std::string> forbidden_queues_;
    bool is_scraped_ = false;
};

} // namespace taskwire::tools::worker

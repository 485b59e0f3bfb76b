#pragma once

#include <worker/services/expected_retries.hpp>
#include <worker/services/service.hpp>
#include <worker/services/service_context.hpp>

#include <cstddef>
#include <optional>
#include <vector>

namespace taskwire::tools::worker {

/// Finds out for --exit-when-empty whether any task is left. As a service, it samples the queues
/// while this worker's retries are due; see expected_retries.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class empty_check : public service {
  public:
    struct finding {
        bool is_empty = false;
        std::optional<advice> refusal = {}; // the user may not see it, so it will never be empty
    };

    explicit empty_check(const service_context& context);

    asio::awaitable<void> run();
    /// `retried` is an event of that kind.
    void on_retried(const scheduling::task_event& retried);
    void on_delivery(std::size_t queue, const scheduling::task_facts& task);

    /// Whether no task is in a work queue or a retry queue, nor on its way between them.
    asio::awaitable<finding> check();
    /// True if retries that were held back have not returned.
    bool has_lost_tasks() const { return has_lost_tasks_; }

  private:
    asio::awaitable<void> sample(const work_queue& queue);
    asio::awaitable<bool> is_queue_empty(const work_queue& queue, bool needs_proof);
    asio::awaitable<bool> are_retry_queues_empty(work_queue& queue);
    bool are_retries_back(const work_queue& queue);

    const service_context& context_;
    std::vector<expected_retries> expected_; // by queue
    bool is_watching_ = false;               // run() wakes by itself
    bool has_lost_tasks_ = false;
};

} // namespace taskwire::tools::worker

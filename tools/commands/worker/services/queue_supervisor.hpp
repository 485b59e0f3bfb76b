#pragma once

#include <commands/worker/service.hpp>
#include <commands/worker/services/service_context.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Sets up a worker's queues, and deals with trouble in one of them. A worker with several queues
/// closes the failing queue, continues with the others, and reopens it when it works again. The
/// worker exits only when no queue is left.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_supervisor : public service {
  public:
    /// `on_fatal` is called if the worker cannot continue.
    queue_supervisor(const service_context& context, std::function<void(const advice&)> on_fatal);

    /// Sets a queue up at the worker's start, and opens it for the scheduler.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<void> open(std::size_t queue);

    asio::awaitable<void> run();

    /// Call it when the worker stops taking the queue's tasks for a while, because the broker may
    /// delete an unused queue. Reads the traits that were skipped at the start, such as
    /// auto-delete. If the traits stay unknown, the worker keeps a consumer on the queue.
    asio::awaitable<void> complete_traits(std::size_t queue);
    void warn_of_unknown_traits(std::size_t queue);

    void on_unavailable(std::size_t queue, const error& refusal);
    void on_fetch_failed(std::size_t queue, const error& fault);
    /// Call it when the queue is missing, unavailable or forbidden.
    void on_failed(std::size_t queue, const error& fault);

    /// The exit status for a queue that is still lost; empty if there is none.
    std::optional<exit_code> lost_queue_status() const;

  private:
    struct queue_state {
        scheduling::backoff pause{std::chrono::seconds{1}, std::chrono::seconds{10}};
        clock::time_point failed_at = {};
        clock::time_point reopen_at = scheduling::never; // `never` while the queue is open
        std::string trait_obstacle = {};                 // why the queue's traits could not be read
        bool is_set_up = false;
    };

    asio::awaitable<void> try_open(std::size_t queue);
    asio::awaitable<std::optional<advice>> prepare(std::size_t queue);
    asio::awaitable<void> try_reopen(std::size_t queue);
    void note(std::size_t queue, const error& fault);
    void lose(std::size_t queue, advice reason);

    const worker_options& options_;
    connections& pool_;
    work_queues& queues_;
    driver& driver_;
    connection_watch& connection_;
    reporter& log_;
    std::function<void(const advice&)> on_fatal_;
    std::vector<queue_state> states_;
};

} // namespace taskwire::tools::worker

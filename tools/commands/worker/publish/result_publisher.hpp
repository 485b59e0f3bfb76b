#pragma once

#include <commands/worker/connections.hpp>
#include <commands/worker/publish/failing_replies.hpp>
#include <commands/worker/scheduler/outbox.hpp>
#include <commands/worker/worker_options.hpp>
#include <common/console/reporter.hpp>
#include <common/io/async_mutex.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/queue_stats.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>

namespace taskwire::tools::worker {

/// Publishes the outbox's replies and chained tasks, and logs failures. The outbox decides when to
/// try again.
/// *Lifetimes*: it must outlive its coroutines; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class result_publisher {
  public:
    /// `on_forbidden` is called if the user lacks the permission to publish.
    result_publisher(connections& pool, const worker_options& options, reporter& log,
                     std::function<void(const advice&)> on_forbidden)
        : control_(pool.control()),
          pool_(pool),
          options_(options),
          log_(log),
          on_forbidden_(std::move(on_forbidden)),
          failing_(options.reply_timeout) {}
    result_publisher(const result_publisher&) = delete;
    result_publisher& operator=(const result_publisher&) = delete;
    ~result_publisher() = default;

    /// Makes one attempt to publish. `id` is used if the task has no message id.
    asio::awaitable<scheduling::publish_result>
    publish(scheduling::outgoing message, std::shared_ptr<const delivery> task, std::string id);

    /// Creates the queue of --then if it is missing. Returns false if the queue is missing and
    /// --must-exist forbids creating it.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<bool> ensure_next_queue();

  private:
    using clock = std::chrono::steady_clock;
    using publish_result = scheduling::publish_result;

    asio::awaitable<publish_result> send_reply(const scheduling::run_result& result,
                                               const delivery& task, const std::string& id);
    asio::awaitable<publish_result>
    check_reply_queue(std::string queue, bool was_returned,
                      failing_replies::optional_timeout call_timeout);
    asio::awaitable<void> check_availability(std::string queue);
    asio::awaitable<queue_counts> count_replies(std::string queue);
    asio::awaitable<publish_result> send_next_task(const scheduling::outgoing& message,
                                                   const delivery& parent, const std::string& id);
    publish_result judge(const std::string& queue, const publish_outcome& outcome);
    void warn(const std::string& queue, const std::string& problem);

    control_channel& control_;
    connections& pool_;
    const worker_options& options_;
    reporter& log_;
    std::function<void(const advice&)> on_forbidden_;
    std::set<std::string> missing_reply_queues_; // so that each is checked only once
    failing_replies failing_;
    async_mutex availability_check_;
    std::string warning_;                  // the last warning, to avoid repeating it
    clock::time_point next_check_at_ = {}; // earliest time to check the --then queue again
};

} // namespace taskwire::tools::worker

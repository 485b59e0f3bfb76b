#pragma once

#include <commands/producer/loss_detector.hpp>
#include <commands/producer/reply_consumer.hpp>
#include <commands/producer/task_ledger.hpp>
#include <common/io/wake_up.hpp>
#include <queues/stats/status_reader.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

namespace taskwire::tools::producer {

/// Samples the work queue for a loss_detector while --wait gets no replies. No samples are taken
/// while replies arrive. Roll calls use a separate, short-lived connection, because they publish,
/// and a broker alarm blocks a connection that publishes.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class silence_watch {
  public:
    /// Called when all awaited tasks are missing from the queue. If `is_lost` is false, their
    /// results may still arrive.
    using loss_handler = std::function<void(const std::string& likely_cause, bool is_lost)>;

    silence_watch(const strand& executor, const producer_options& options, connection_pool& pool,
                  reporter& log, const task_ledger& ledger, reply_consumer& replies,
                  loss_handler on_missing);

    asio::awaitable<void> read_baseline();
    asio::awaitable<void> run();
    /// Call it after the ledger has got the confirm of a task.
    void on_confirmed();
    void on_reply(bool has_failed);
    void stop();

  private:
    using clock = std::chrono::steady_clock;
    using verdict = loss_detector::verdict;

    bool is_due() const;
    asio::awaitable<void> check();
    asio::awaitable<verdict> sample();
    void explain_silence(const stats::queue_status& queue);
    bool drop_foreign_tasks(stats::queue_status& queue) const;

    const producer_options& options_;
    const connect_options& broker_;
    reporter& log_;
    const task_ledger& ledger_;
    reply_consumer& replies_;
    loss_handler on_missing_;
    stats::status_reader reader_;
    loss_detector detector_{options_.wait_grace};
    wake_up stopped_;
    clock::time_point silent_since_; // when the last reply came, or the current wait started
    clock::time_point next_check_;
    /// Counts confirms and replies. A sample is discarded if this count changes while it is taken.
    std::uint64_t event_count_ = 0;
    /// The queue's consumer count at the last roll call. Each reply resets the count to unknown.
    stats::count consumers_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools::producer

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

/// Samples the work queue for a loss_detector while --wait gets no replies. It sends nothing while
/// replies arrive. A roll call publishes, which an alarm would block, so roll calls use a separate,
/// short-lived connection.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class silence_watch {
  public:
    /// All tasks that the ledger awaits are missing. Unless `is_lost`, results may still come.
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
    clock::time_point silent_since_; // the last reply, or the start of the current wait
    clock::time_point next_check_;
    std::uint64_t event_count_ = 0; // confirms and replies: each outdates a sample in progress
    stats::count consumers_;        // at the last roll call of this silence
    bool is_stopped_ = false;
};

} // namespace taskwire::tools::producer

#pragma once

#include <commands/producer/reply_consumer.hpp>
#include <commands/producer/silence_watch.hpp>
#include <commands/producer/task_ledger.hpp>
#include <common/console/rate_meter.hpp>
#include <common/console/summary.hpp>
#include <common/io/output.hpp>

#include <asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

namespace taskwire::tools::producer {

/// Implements --wait: receives the replies to the producer's tasks, and prints the results. If
/// stdout is read slowly, replies are still received, and wait in the ledger.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class result_collector {
  public:
    struct handlers {
        /// Called when is_waiting(), replies().prepare() or task_ledger::is_settled() may have
        /// changed.
        std::function<void()> on_change;
        /// The collector has stopped waiting for replies, and has reported why. Further tasks must
        /// not be published.
        std::function<void()> on_given_up;
    };

    result_collector(const strand& executor, const producer_options& options, connection_pool& pool,
                     reporter& log, task_ledger& ledger, handlers callbacks);

    reply_consumer& replies() { return replies_; }
    const reply_consumer& replies() const { return replies_; }

    /// Reads the initial length of the failed queue, for loss detection. Call this after
    /// replies().open() and before the first task is published.
    asio::awaitable<void> prepare() { return silence_.read_baseline(); }
    /// Starts the timer of --wait-timeout, and the checks for lost tasks.
    void start();
    /// Call it after the ledger has got the outcome of a task.
    void on_outcome(task_outcome outcome);
    /// Stops waiting for replies. Results that have already arrived are still printed.
    void stop_waiting();
    bool is_waiting() const { return is_waiting_; }
    /// When the reader of stdout has last taken some output.
    std::chrono::steady_clock::time_point last_read_at() const { return last_read_at_; }
    /// Cancels the timers and detaches from stdout, so that the event loop can end.
    void stop();
    /// Reports the missing results. Call it after the event loop has ended.
    result_counts finish();

    /// Returns the progress line. `total` is the number of tasks in the input, if known.
    std::string render_progress(std::optional<std::uint64_t> total, std::size_t width);

  private:
    using clock = std::chrono::steady_clock;
    struct unread_result {
        std::uint64_t number = 0;
        std::uint64_t end = 0; // the offset in stdout at which the result ends
        bool has_failed = false;
    };

    void on_reply(const delivery& reply);
    void on_missing(const std::string& likely_cause, bool is_lost);
    void print();
    void settle_printed();
    void give_up(const std::string& problem, const std::string& remedy = {});

    strand strand_;
    const producer_options& options_;
    reporter& log_;
    handlers handlers_;
    reply_consumer replies_;
    task_ledger& ledger_;
    output out_;
    std::deque<unread_result> unread_;
    asio::steady_timer timeout_;
    silence_watch silence_;
    rate_meter rate_;
    clock::time_point last_read_at_;
    result_counts counts_; // results that have arrived
    result_counts printed_;
    std::uint64_t shown_count_ = 0; // the number of results when progress was last shown
    std::uint64_t lost_count_ = 0;
    bool is_waiting_ = true;
};

} // namespace taskwire::tools::producer

#pragma once

#include <queues/stats/completion.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools::producer {

/// Decides from samples of a queue when the tasks that --wait awaits can give no result any more.
///
/// The tasks are missing when the queue's work is done, by the rule of `taskwire wait`. They may
/// still be in a place that the producer cannot see. So they count as lost only if the queue was
/// deleted, if the failed queue has grown by their number, if workers without --reply have received
/// as many tasks of this producer, or if the queue stays empty for the grace time.
/// *Thread safety*: none.
class loss_detector {
  public:
    using time_point = std::chrono::steady_clock::time_point;

    struct verdict {
        enum class kind {
            pending,  // the tasks may be ready, running or waiting
            checking, // the next sample should follow soon
            unknown,
            missing,
            lost,
        };
        kind state = kind::pending;
        std::string reason = {}; // why it is unknown, or the likely cause of the loss
    };

    explicit loss_detector(std::chrono::milliseconds grace) : grace_(grace) {}

    /// Sets the length that a failed queue had before the first task. Without this call, its length
    /// in the first sample is the baseline.
    void set_baseline(const std::string& queue, std::uint64_t length) { baseline_[queue] = length; }
    /// What has kept replies to the awaited tasks from their queue; "" if nothing is known.
    void set_reply_outage(std::string description) { reply_outage_ = std::move(description); }
    /// `queue` must not include the running tasks of other producers.
    verdict add(stats::queue_status queue, std::uint64_t awaited, time_point now);
    /// Call it for each answer to a roll call, before add().
    void count_unanswered(const worker_report& worker, const std::string& reply_queue);
    void on_failed_result() { ++explained_count_; }
    /// Discards the earlier samples, and restarts the grace time.
    void reset();
    stats::rigor next_rigor() const;

  private:
    std::uint64_t count_new_failures(const stats::queue_status& queue);

    std::chrono::milliseconds grace_;
    stats::completion completion_;
    std::optional<time_point> grace_end_;
    bool is_in_grace_ = false;
    stats::queue_lengths baseline_;
    std::uint64_t explained_count_ = 0;             // failed tasks that are no longer awaited
    std::map<std::string, std::uint64_t> reported_; // unanswered tasks, by worker and reply queue
    std::uint64_t unanswered_count_ = 0;            // unanswered tasks that are still awaited
    std::string reply_outage_;
    bool has_seen_other_consumer_ = false;
};

} // namespace taskwire::tools::producer

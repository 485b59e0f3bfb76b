#pragma once

#include <queues/stats/completion.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools::producer {

/// Decides from samples of a queue whether the tasks that --wait awaits are lost.
///
/// The tasks are `missing` when the queue has no work left, as `taskwire wait` defines it. Missing
/// tasks may still be in a place that the producer cannot see. So they count as `lost` only if, in
/// addition, one of these holds:
/// - the queue was deleted;
/// - the failed queue has grown by the number of awaited tasks;
/// - workers without --reply have received that many tasks from this producer;
/// - the queue has stayed empty for the grace time (--wait-grace).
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
        std::string reason = {}; // why the state is `unknown`, or the likely cause of a loss
    };

    explicit loss_detector(std::chrono::milliseconds grace) : grace_(grace) {}

    /// Sets the length that a failed queue had before the first task was published. Without this
    /// call, the queue's length in the first sample is the baseline.
    void set_baseline(const std::string& queue, std::uint64_t length) { baseline_[queue] = length; }
    /// Describes an outage of the reply queue, to name as the cause of a loss; "" if none is known.
    void set_reply_outage(std::string description) { reply_outage_ = std::move(description); }
    /// Adds a sample, and returns the verdict on the `awaited` tasks. `queue` must not include the
    /// running tasks of other producers.
    verdict add(stats::queue_status queue, std::uint64_t awaited, time_point now);
    /// Counts the tasks for `reply_queue` that a worker without --reply has received. Call this for
    /// each answer to a roll call, before add().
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
    std::uint64_t explained_count_ = 0; // failed tasks that are no longer awaited
    /// How many tasks each worker without --reply has reported, by worker id plus reply queue.
    std::map<std::string, std::uint64_t> reported_;
    std::uint64_t unanswered_count_ = 0; // awaited tasks that workers without --reply have received
    std::string reply_outage_;
    bool has_seen_other_consumer_ = false;
};

} // namespace taskwire::tools::producer

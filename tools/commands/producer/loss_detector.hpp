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
/// They are missing when the queue's work is done, by the rule of `taskwire wait`. They may still
/// be in a place that the producer cannot see. So they are lost only if the queue was deleted, if
/// the failed queue has grown by their number, if workers without --reply have received as many
/// tasks of this producer, or if the queue stays empty for the grace time. *Thread safety*: none.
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

    /// The length of a failed queue before the first task. Otherwise its first sample counts.
    void set_baseline(const std::string& queue, std::uint64_t length) { baseline_[queue] = length; }
    /// What has kept replies to the awaited tasks from their queue; "" if nothing is known.
    void set_reply_outage(std::string description) { reply_outage_ = std::move(description); }
    /// `queue` is without the running tasks of other producers.
    verdict add(stats::queue_status queue, std::uint64_t awaited, time_point now);
    /// Call it for each answer to a roll call, before add().
    void count_unanswered(const worker_report& worker, const std::string& reply_queue);
    void on_failed_result() { ++explained_count_; }
    /// Earlier samples prove nothing any more.
    void reset();
    stats::rigor next_rigor() const;

  private:
    std::uint64_t count_new_failures(const stats::queue_status& queue);

    std::chrono::milliseconds grace_;
    stats::completion completion_;
    std::optional<time_point> grace_end_;
    bool is_in_grace_ = false;
    stats::queue_lengths baseline_;
    std::uint64_t explained_count_ = 0;             // of failed tasks that are not awaited any more
    std::map<std::string, std::uint64_t> reported_; // unanswered tasks, by worker and reply queue
    std::uint64_t unanswered_count_ = 0;            // of those that are still awaited
    std::string reply_outage_;
    bool has_seen_other_consumer_ = false;
};

} // namespace taskwire::tools::producer

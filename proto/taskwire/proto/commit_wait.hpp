#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include <taskwire/proto/growing_pause.hpp>
#include <taskwire/spec.gen.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// Delays a channel.close until a quorum queue has committed the channel's settlements.
///
/// It is used when a channel cannot cancel a consumer, and the other barriers (see
/// `pending_settlements`) would take a message from the queue. The queue counts a cancelled
/// consumer, and each basic.get, as a consumer until all its deliveries are settled and committed.
/// So the wait polls the queue with passive declarations until the consumer count is zero. If the
/// queue has another consumer, the wait lasts until its deadline.
/// *Source*: RabbitMQ, rabbit_fifo.erl, query_stat.
class commit_wait {
  public:
    /// Without proof, a settlement counts as committed after this time.
    static constexpr std::chrono::milliseconds commit_time{1'000};
    /// RabbitMQ answers with two zeros if the queue's leader is busy for this long.
    /// *Source*: RabbitMQ 3.10 to 4.3, rabbit_quorum_queue.erl, stat.
    static constexpr std::chrono::milliseconds leader_timeout{250};

    /// With an empty `queue` it makes no checks.
    commit_wait(std::string queue, time_point now, time_point deadline)
        : queue_(std::move(queue)), check_at_(queue_.empty() ? never : now), end_at_(deadline) {}

    /// Ignores the next declare-ok, which answers a declaration by the program, perhaps of another
    /// queue.
    void skip_answer() { check_at_ = never; }
    /// Marks this as a wait for a consume-ok, after which that consumer's deliveries must be
    /// requeued.
    void requeue_after_consume_ok() { requeues_after_consume_ok_ = true; }
    bool requeues_after_consume_ok() const { return requeues_after_consume_ok_; }
    void limit(time_point deadline) { end_at_ = std::min(end_at_, deadline); }
    /// Returns the method to send when a check is due.
    spec::queue::declare begin_check(time_point now) {
        check_at_ = never;
        is_checking_ = true;
        checked_at_ = now;
        return {.queue = queue_, .passive = true, .durable = false};
    }
    void on_answer(const spec::queue::declare_ok& counts, time_point now) {
        const bool is_from_leader = counts.message_count > 0 || now - checked_at_ < leader_timeout;
        if (std::exchange(is_checking_, false) && is_from_leader && counts.consumer_count == 0)
            end_at_ = now;
        else if (!queue_.empty())
            check_at_ = now + pause_.next();
    }

    bool is_over(time_point now) const { return now >= end_at_; }
    bool is_check_due(time_point now) const { return now >= check_at_; }
    time_point deadline() const { return std::min(check_at_, end_at_); }

  private:
    std::string queue_;
    time_point check_at_;
    time_point end_at_;
    time_point checked_at_;
    bool is_checking_ = false;
    bool requeues_after_consume_ok_ = false;
    growing_pause pause_{std::chrono::milliseconds{2}, std::chrono::milliseconds{100}};
};

} // namespace taskwire::proto

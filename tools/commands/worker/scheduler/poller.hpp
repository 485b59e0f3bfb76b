#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/capacity.hpp>
#include <commands/worker/scheduler/consumer_set.hpp>
#include <commands/worker/scheduler/queue_selector.hpp>
#include <common/task_format/queue_counts.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace taskwire::tools::scheduling {

/// Takes tasks on demand. While the worker has room, the poller asks how many tasks are ready in
/// each queue, lets the queue_selector divide the free slots, and fetches exactly the tasks that
/// fit. Tasks that wait for a batch to fill stay in the broker.
/// *Lifetimes*: the constructor's arguments are borrowed. *Thread safety*: none.
class poller {
  public:
    /// The first pause between polls after a task.
    static constexpr std::chrono::milliseconds idle_pause_min{5};
    /// The ready counts from a poll are trusted for this long, or for four round trips if that is
    /// longer.
    static constexpr std::chrono::milliseconds count_lifetime{50};
    /// An unanswered request holds up the other queues for this long at most.
    static constexpr std::chrono::seconds patience{1};
    /// If a queue's last poll took longer than this, the other queues do not wait for that queue's
    /// next poll.
    static constexpr std::chrono::milliseconds slow_answer{200};
    /// After an acknowledgement, a pinned consumer has this long to bring its queue's next task.
    static constexpr std::chrono::milliseconds delivery_wait{100};
    /// Like delivery_wait, but for the consumer's first task on a connection.
    static constexpr std::chrono::milliseconds first_delivery_wait{250};
    static constexpr std::uint64_t bulk_size_min = 8;
    /// For this long after a queue has proved to have a leader, a fetch from the queue is safe even
    /// if the queue reports no tasks.
    static constexpr std::chrono::seconds leader_lifetime{2};

    /// A federation fetch is a brief subscription to an empty queue; see
    /// poll_intervals::federation. If tasks appear this soon after such a fetch, they may come from
    /// the queue's upstream. The next federation fetch then follows this long after the last task.
    static constexpr std::chrono::milliseconds upstream_time{500};

    poller(const scheduler_options& options, const consumer_set& consumers, action_queue& actions);

    void set_access(std::size_t queue, const queue_access& access, const queue_traits& traits,
                    time_point now);
    void on_connected(bool has_unlimited_timeout, time_point now);

    /// `rate_time` is the part of the rate limit that the run uses up. The queue is charged for
    /// `rate_time` as if it were slot time.
    void on_start(std::size_t queue, std::chrono::nanoseconds rate_time);
    void on_end(std::size_t queue, std::chrono::nanoseconds run_time, time_point now);
    void on_delivery(const origin& delivery_origin, time_point now);
    void on_settling(const origin& delivery_origin, time_point now);
    /// on_polled() and on_fetched() return the time at which the request was sent. `ready` is empty
    /// if the answer has no count.
    time_point on_polled(std::size_t queue, const std::optional<queue_counts>& counts,
                         time_point now);
    time_point on_fetched(const action::fetch& fetch_action, std::optional<std::uint32_t> ready,
                          time_point now);

    /// Fetches one task regardless of the room, if a recent poll has shown a ready task. Returns
    /// true if the fetch was sent. This also works for a queue that is not otherwise polled.
    bool fetch_without_room(std::size_t queue, time_point now);
    /// Polls and fetches, as far as the room allows.
    void plan(const capacity& room, time_point now);

    /// Tasks that are being fetched.
    std::uint64_t incoming(std::size_t queue, time_point now) const;
    /// Tasks that the poller would fetch if there were room. A probe that is due counts as one.
    std::uint64_t backlog(std::size_t queue, time_point now) const;
    /// True if a task has waited long enough for its batch. If not, the scheduler is woken when the
    /// batch is due.
    bool is_batch_due(const capacity& room, std::size_t queue, time_point now) const;
    /// True while an unanswered poll or fetch may add tasks to the queue's batch.
    bool is_filling(std::size_t queue, time_point now) const;
    bool is_fetching(time_point now) const;
    /// True if the last plan has given the queue a slot that it has not used yet.
    bool has_turn(std::size_t queue) const { return slots_[queue].granted > 0; }
    /// True unless the queue is known to have no task ready.
    bool expects_tasks(std::size_t queue) const;

  private:
    struct request {
        time_point sent_at = never; // `never` if no request is in flight
        time_point overdue_at = {};
        std::uint64_t tasks_left = 0;

        bool is_in_flight() const { return sent_at != never; }
        bool is_awaited(time_point now) const { return is_in_flight() && now < overdue_at; }
        bool is_overdue(time_point now) const { return is_in_flight() && now >= overdue_at; }
    };
    struct source {
        queue_access access = {};
        consumer_uses uses = {};
        std::optional<std::uint64_t> ready = {}; // empty while the count is unknown
        time_point ready_since = never;
        time_point polled_at = {};
        request poll = {};
        request fetch = {};
        request probe = {};
        bool is_slow = false;
        time_point probe_at = never;
        time_point federation_at = never; // see poll_intervals
        /// When the last federation fetch ended; `never` while such a fetch is in flight.
        time_point waited_at = time_point::min();
        bool is_pulling = false;
        time_point leader_seen_at = time_point::min();
        time_point bulk_allowed_at = {};
        time_point delivery_due_at = {}; // see delivery_wait
        std::uint64_t takeable = 0;      // ready tasks that are worth fetching now
        std::uint64_t reserved = 0;      // slots for the queue's held and incoming tasks
        std::uint64_t gap = 0;           // free places in the batch that the worker holds

        bool is_polled() const { return std::holds_alternative<fetching>(access); }
        bool is_overdue(time_point now) const {
            return fetch.is_overdue(now) || poll.is_overdue(now);
        }
    };

    void set_ready(source& queue_source, std::uint64_t ready, time_point now) const;
    void account(const capacity& room, time_point now);
    bool may_poll(std::size_t queue) const;
    std::uint64_t fetchable(std::size_t queue, time_point now) const;
    bool measure_demand(const capacity& room, std::uint64_t task_limit, time_point now);
    void refresh_counts(bool has_demand, time_point now);
    void poll_all(time_point now);
    void poll(std::size_t queue, time_point now);
    bool awaits_poll(time_point now) const;
    void send_fetches(const capacity& room, std::uint64_t task_limit, time_point now);
    void send_fetch(std::size_t queue, std::uint64_t wanted, time_point now);
    void send(request& new_request, std::uint64_t task_count, time_point now);

    // poller_probes.cpp
    static time_point next_probe_at(time_point now, std::chrono::milliseconds interval);
    static void postpone(time_point& timer, std::chrono::milliseconds interval, time_point now);
    void on_task_seen(source& queue_source, time_point now) const;
    bool may_try_empty(const capacity& room, std::size_t queue) const;
    std::uint64_t send_probes(const capacity& room, std::uint64_t free_count, time_point now);
    void serve_federation(const capacity& room, std::uint64_t spare_count, time_point now);

    const scheduler_options& options_;
    bool has_unlimited_timeout_ = false;
    const consumer_set& consumers_;
    action_queue& actions_;
    queue_selector selector_;
    std::vector<source> sources_;
    std::vector<slot_request> slots_;    // by queue
    std::vector<std::uint64_t> running_; // by queue, the busy slots whose time is charged
    bool is_rate_bound_ = false;         // capacity::is_rate_bound at the last plan()
    time_point planned_at_ = {};
    time_point polled_at_ = {};
    time_point counts_expire_at_ = {};
    time_point idle_poll_at_ = {};
    backoff idle_pause_;
};

} // namespace taskwire::tools::scheduling

#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <commands/worker/scheduler/options.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/queue_counts.hpp>

#include <common/task_format/queue_traits.hpp>
#include <simulation/tasks/book.hpp>
#include <simulation/tasks/delay_record.hpp>
#include <simulation/tasks/timeline.hpp>

namespace taskwire::simulation::tasks {

/// A task's message, with the headers that the rules read.
struct message {
    std::uint32_t task = 0;
    std::uint64_t attempt = 1;
    std::uint64_t lost_runs = 0;               ///< task-crashes
    bool is_marked = false;                    ///< task-redelivered
    std::string lease;                         ///< task-lease
    std::uint64_t turn = 0;                    ///< of the lease
    std::chrono::milliseconds expiration{0};   ///< 0: its queue's
    std::optional<time_point> not_before = {}; ///< by the producer's clock
    std::optional<tools::delay_note> delay = {};
    delay_record record = {}; ///< no header

    // the broker's own
    std::uint64_t copy = 0; ///< tells the messages of one task apart
    bool is_redelivered = false;
    bool has_timed_out = false;       ///< one of its deliveries
    std::uint64_t delivery_count = 0; ///< that were lost
    std::uint64_t acquired_count = 0; ///< the same with those that were returned
    time_point expires_at = never;
    time_point ready_at = {};
    std::optional<tools::retry_queue_exit> death = {};
};

inline std::string rung_of(std::chrono::milliseconds time) {
    return "tasks.retry." + std::to_string(time.count());
}

struct delivery {
    std::uint64_t number = 0; ///< for the acknowledgement
    message what;
};

/// The queues of one node, as far as tasks wait in them. Their messages survive everything.
class broker {
  public:
    using session = std::uint64_t; ///< a connection with one channel
    struct consumer {
        std::function<void(const delivery&)> on_delivery;
        std::function<void()> on_overdue; ///< its channel was closed
        std::function<void()> on_deleted; ///< its queue
        std::size_t queue = 0;
        std::size_t prefetch_count = 1;
        bool may_time_out = true;
    };
    struct settings {
        bool forgives_returns = false; ///< a requeue is no failed delivery (RabbitMQ 4.3)
        duration ack_timeout{};
        /// A policy sends delayed tasks back from their rungs after it.
        std::chrono::milliseconds rung_time_max = std::chrono::milliseconds::max();
        std::vector<tools::queue_traits> traits; ///< of each queue of tasks
    };

    broker(timeline& time, task_book& book, const settings& how);

    session open() { return ++last_session_; }
    /// Its messages are ready again.
    void close(session which);
    bool is_closed(session which) const { return closed_.contains(which); }
    /// Only for the book: a fault is to blame for the deliveries that it loses until then.
    void on_fault(session which, time_point until) {
        faulty_until_[which] = std::max(faulty_until_[which], until);
    }
    /// The same: another task is to blame for the deliveries that it loses.
    void on_foreign_crash(session which) { foreign_crashes_.insert(which); }
    /// `time`: after which messages go to the queue of tasks; 0: never.
    void declare(const std::string& name, std::chrono::milliseconds time);
    /// False: it was returned.
    bool publish(const std::string& name, message what);
    /// For so long the rungs and the failed queue take nothing.
    void fill_up(duration time) { full_until_ = time_.now() + time; }
    bool is_full() const { return time_.now() < full_until_; }
    void remove(const std::string& name);
    /// Somebody who knows nothing of tasks deletes the queues of all leases.
    void lose_leases();
    /// Somebody deletes that queue of tasks, and declares it again.
    void replace_queue(std::size_t number);
    bool has(const std::string& name) const { return queues_.contains(name); }

    /// From a queue of tasks.
    void consume(session which, consumer how);
    void cancel(session which);
    /// Delivers up to `count` tasks at once. Returns how many are left; nothing without a leader.
    std::optional<std::uint32_t> get(session which, const consumer& to, std::size_t count);
    /// Returns the turn of the oldest copy in the queue of a lease. Removes it if that is not above
    /// `turn`.
    std::optional<std::uint64_t> take_oldest(session which, const std::string& name,
                                             std::uint64_t turn);
    void ack(session which, std::uint64_t number);
    void requeue(session which, std::uint64_t number);

    /// What a passive declaration says; without a leader, that the queue is empty.
    tools::queue_counts count(const std::string& name) const;
    /// For so long the queue has no leader. That matters to questions alone.
    void lose_leader(const std::string& name, duration time);
    bool has_leader(const std::string& name) const;
    std::size_t ready_count(const std::string& name) const { return queues_.at(name).ready.size(); }

    // queues of tasks, by their numbers
    const tools::queue_traits& traits(std::size_t number) const { return how_.traits[number]; }
    tools::queue_counts count(std::size_t number) const;
    /// For so long it has no leader: it delivers nothing, and claims to be empty.
    void make_unavailable(std::size_t number, duration time);
    /// In the future while it is unavailable.
    time_point available_since(std::size_t number) const { return outages_[number].until; }
    /// When its last outage began.
    time_point unavailable_since(std::size_t number) const { return outages_[number].since; }
    /// Since when it has had one consumer at most; `never` while it has more.
    time_point sole_consumer_since(std::size_t number) const;

    /// For so long the broker blocks connections that publish.
    void raise_alarm(duration time) { alarm_end_ = std::max(alarm_end_, time_.now() + time); }
    time_point alarm_end() const { return alarm_end_; }
    bool has_alarm() const { return time_.now() < alarm_end_; }

    /// Since when the first task of that queue has been ready; `never` if the queue is empty.
    time_point ready_since(std::size_t number) const;
    /// In a queue of tasks, or in a rung.
    bool has_waiting_tasks() const;
    bool is_idle() const;

    /// All queues of tasks in one row: its plan says to which a task belongs.
    static constexpr const char* tasks = "tasks";
    static constexpr const char* failed = "tasks.failed";

  private:
    struct queue {
        std::chrono::milliseconds time{0};
        std::deque<message> ready;
        time_point leader_back_at{};
        time_point armed_for = never; ///< the expiry of its first message
    };
    struct unacked {
        session by = 0;
        std::string from;
        message what;
    };
    struct outage {
        time_point since;
        time_point until;
    };
    using place = std::map<std::uint64_t, unacked>::iterator;

    void remove_consumer(session which);
    void deliver();
    bool may_receive(session which) const;
    void deliver_first(session which, const consumer& to);
    void give_back(place which, bool is_failure = true);
    void put(const std::string& name, message what);
    void expire(const std::string& name);
    std::uint64_t hand_out(session to, const std::string& from, std::ptrdiff_t at = 0);
    /// The place of the first task of that queue in the row; behind its end if there is none.
    std::ptrdiff_t first_of(std::size_t number) const;

    timeline& time_;
    task_book& book_;
    settings how_;
    std::map<std::string, queue> queues_;
    std::set<session> closed_;
    std::set<session> foreign_crashes_;
    std::map<session, time_point> faulty_until_;
    std::map<std::uint64_t, unacked> unacked_;
    std::map<session, consumer> consumers_;
    std::vector<outage> outages_;          ///< the last of each queue of tasks
    std::vector<time_point> cancelled_at_; ///< the last consumer of each queue of tasks
    time_point alarm_end_;
    time_point full_until_;
    session last_session_ = 0;
    session served_ = 0; ///< last, of the consumers
    std::uint64_t last_number_ = 0;
    std::uint64_t last_copy_ = 0;
};

} // namespace taskwire::simulation::tasks

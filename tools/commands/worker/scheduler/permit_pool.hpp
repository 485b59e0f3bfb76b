#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <random>
#include <vector>

namespace taskwire::tools::scheduling {

/// A limit that all workers share, as a number of permits. Each run needs one permit.
struct permit_limit {
    std::uint64_t count = 1;
    /// How long a start occupies its permit under a rate limit. Zero means until the run ends.
    std::chrono::nanoseconds period{0};

    bool is_rate() const { return period.count() > 0; }
    /// The mean time between starts.
    std::chrono::nanoseconds interval() const { return period / static_cast<std::int64_t>(count); }
    /// True if the period is too long for an exiting worker to wait out. The broker then keeps a
    /// record of each start, and each record counts as a taken permit until the record expires.
    bool records_starts() const { return period > std::chrono::milliseconds{1'100}; }
    /// True if a permit serves only one start, and is then replaced by the record of that start.
    bool has_burst() const { return count > 1 && records_starts(); }
    /// True if the workers try to keep their starts an interval() apart.
    bool spreads_starts() const { return count > 1 && is_rate() && !has_burst(); }
};

/// Permits that allow at most `start_count` starts in any `window`, evenly spread.
permit_limit permits_for_rate(std::uint64_t start_count, std::chrono::nanoseconds window);
/// Like permits_for_rate(), but `burst` tasks may start at once. `burst` is at most `start_count`.
permit_limit permits_for_burst(std::uint64_t start_count, std::chrono::nanoseconds window,
                               std::uint64_t burst);

/// A worker's demand for permits, counted in runs.
struct permit_demand {
    std::uint64_t running = 0;
    std::uint64_t taken = 0;  // runs whose tasks are in the worker, or on their way to it
    std::uint64_t wanted = 0; // runs that have a free slot, and tasks ready in the broker
    bool has_tasks = true;    // false if the worker only wants to probe an empty queue
};

/// A request from a permit_pool to the broker. The driver passes the answer, a number, to
/// permit_pool::on_answer().
struct permit_request {
    enum class kind {
        restore,    // connect and declare the queues, then subscribe as for `hold`
        hold,       // subscribe or cancel until the worker has `count` consumers; no answer
        count,      // how many permits are taken?
        roll_call,  // how many taken permits belong to live cluster nodes? 0 if unknown
        count_line, // join (`count` 1) or leave (0) the waiting line; how many workers wait?
        renew,      // keep the limit's queues from expiring; no answer
    };
    kind type = kind::count;
    std::uint64_t count = 0;
};

/// One worker's permits of a shared limit. A permit is a consumer on an empty queue. The worker
/// subscribes, then reads the number of consumers, and keeps the permit if that number is within
/// the limit. If two workers race, the later worker counts both consumers, so the limit holds.
///
/// The pool keeps a permit from task to task. A permit is released when the worker no longer needs
/// it, or after `turn` if other workers are waiting. The pool has no I/O and no clock, and makes
/// one request at a time.
/// *Thread safety*: none.
class permit_pool {
  public:
    /// After an outage, workers have this long to reclaim the permits of their running tasks.
    static constexpr std::chrono::seconds reclaim_time{5};
    static constexpr std::chrono::seconds turn{3};
    /// Without an answer from the broker for this long, the permits may have been lost.
    static constexpr std::chrono::seconds trust_time{3};

    permit_pool(const permit_limit& limit, std::uint64_t seed);

    // --- for the scheduler
    /// Releases unused permits, and permits that waiting workers should get next. Call this before
    /// room(), and at changes_at().
    void update(const permit_demand& demand, time_point now);
    /// For how many runs the worker may hold tasks.
    std::uint64_t room(time_point now) const;
    bool may_start(time_point now) const { return now < trusted_until_ && count_free(now) > 0; }
    /// Occupies a permit for a run. The period of a rate begins only with on_start().
    void reserve(time_point now);
    void on_start(time_point now);
    time_point changes_at(time_point now) const;

    // --- for the broker's side
    /// When next_request() will have a request; `never` while a request is unanswered.
    time_point request_at() const;
    std::optional<permit_request> next_request(time_point now);
    void on_answer(std::uint64_t number, time_point now);
    /// A request has failed, or the broker has dropped a consumer or the connection.
    void on_failure(time_point now);
    /// When the period of the oldest start that needs a record ends; `never` if no start needs a
    /// record.
    time_point unrecorded_until(time_point now) const;
    void on_recorded(time_point period_end);

    const permit_limit& limit() const { return limit_; }
    /// True if the worker has a task and a slot for it, but all permits are taken.
    bool is_reached() const { return is_reached_; }
    /// True if a permit is occupied until its run ends, which is never so under a rate.
    bool has_running_commands() const;
    /// When the period of the last start ends.
    time_point occupied_until() const { return occupied_until_; }

  private:
    struct permit {
        time_point acquired_at;
        time_point free_at;       // `never` while the permit is reserved for a run
        bool is_retiring = false; // the permit starts no more runs, and is released once free
        bool needs_record = false;

        bool is_free(time_point time) const { return !is_retiring && free_at <= time; }
    };
    enum class phase { lost, idle, verifying, calling_roll };

    /// True if other workers have the permits that this worker needs.
    bool is_waiting() const { return waiting_since_ != never; }
    std::uint64_t count_free(time_point time) const;
    void end_runs(std::uint64_t running, time_point now);
    void retire(const permit_demand& demand, time_point now);
    time_point line_due_at() const;
    permit_request choose_request(time_point now) const;
    void on_first_count(std::uint64_t taken, time_point now);
    bool gives_way(std::uint64_t taken, time_point now);
    void on_roll_call(std::uint64_t live, time_point now);
    void end_attempt(std::uint64_t taken, time_point now);
    std::chrono::nanoseconds draw_pause(time_point now);

    permit_limit limit_;
    std::minstd_rand random_;
    std::vector<permit> permits_; // oldest first
    phase phase_ = phase::lost;
    std::optional<permit_request> unanswered_;
    time_point asked_at_ = {};
    std::chrono::nanoseconds round_trip_{0}; // how long the last `count` request took
    time_point trusted_until_ = {};
    time_point renew_at_ = never;
    time_point occupied_until_ = {};
    bool has_failed_ = false;
    bool is_reached_ = false;

    std::uint64_t consumer_count_ = 0;
    std::uint64_t candidate_count_ = 0; // consumers that are not permits yet
    std::uint64_t missing_count_ = 0;   // permits that the worker would use now
    /// The last known number of taken permits; see gives_way(). The value is reset to the number of
    /// this worker's own permits when the worker has lacked no permit for a whole period.
    std::uint64_t last_count_ = 0;
    time_point missed_at_ = {};
    time_point attempt_at_ = {};

    time_point waiting_since_ = never;
    time_point line_stale_at_ = {};
    bool is_in_line_ = false;
    std::uint64_t rival_count_ = 0; // other workers in the waiting line
    std::uint64_t owed_count_ = 0;  // permits to pass on to waiting workers

    /// The estimated number of permits on dead cluster nodes, whose consumers the broker counts
    /// until the node returns. The estimate only decides whether an attempt is worthwhile; each
    /// attempt that exceeds the limit then needs a roll call of its own.
    std::uint64_t dead_count_ = 0;
    std::uint64_t counted_ = 0; // the consumer count that led to the roll call
    time_point roll_call_at_ = never;
    backoff roll_call_pause_{std::chrono::seconds{10}, std::chrono::seconds{60}};
};

} // namespace taskwire::tools::scheduling

#pragma once

#include <broker/queues.hpp>
#include <console/reporter.hpp>
#include <worker/services/waiting_tasks.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The queues in which a worker's failed tasks wait for their next attempt, or are kept.
/// *Lifetimes*: it must outlive its coroutines; the reporter is borrowed.
/// *Thread safety*: none; everything on the strand.
class rungs {
  public:
    using clock = rung_watch::clock;

    /// `remedy`: a policy under which no task is lost.
    rungs(const std::string& queue, const std::vector<std::chrono::milliseconds>& times,
          reporter& say, std::string failed_queue = {}, std::string remedy = {});

    /// A task of this worker waits in the rung of that name, and for `at_least` so long.
    void on_retry(const std::string& name, clock::time_point now,
                  std::chrono::milliseconds at_least);
    /// That rung has been deleted.
    void on_missing(const std::string& name, clock::time_point now);
    /// A task of this worker is in the failed queue.
    void on_kept() { kept_.add(); }

    /// True if surely no task waits, nor is on its way back: for a moment the broker shows such a
    /// task in neither queue. *Errors*: throws taskwire::error.
    asio::awaitable<bool> are_empty(carrier& by);

    /// Tells of tasks that have waited for too long, or have vanished, and keeps the rungs from
    /// expiring. Asks only for rungs that were seen or used: the broker logs questions for others
    /// as errors. *Errors*: throws taskwire::error.
    asio::awaitable<void> check(carrier& by);

    /// When to check next: before a task is due, for later nobody can tell whether it was lost.
    clock::time_point next_check(clock::time_point now) const;

    /// The tasks of this worker that have vanished while they waited.
    std::uint64_t lost() const { return lost_; }

  private:
    enum class state { unknown, missing, there };
    struct rung {
        std::chrono::milliseconds time;
        retry_priority priority;
        std::string queue;
        rung_watch watch;
        waiting_tasks own = {};
        state is = state::unknown;
        std::optional<clock::time_point> renewed_at = {};
        int doubt_count = 0; // looks in a row that told nothing
    };

    asio::awaitable<bool> is_empty(carrier& by, rung& which);
    asio::awaitable<void> renew(carrier& by, rung& which, bool has_tasks);
    void lose_all(rung& which, clock::time_point now);
    asio::awaitable<void> check_failed_queue(carrier& by);

    std::vector<rung> rungs_;
    reporter& say_;
    std::string failed_queue_;
    std::string remedy_;
    kept_tasks kept_;
    std::uint64_t lost_ = 0;
    bool may_renew_ = true;
    clock::time_point moving_until_ = {};
};

} // namespace taskwire::tools::worker

#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

/// What a worker can tell from the number of tasks in its rungs and its failed queue.
namespace taskwire::tools::worker {

/// A watch that notices that tasks do not leave a rung. Before RabbitMQ 4.3.3 such a queue can stay
/// without a leader after a change of its members.
class rung_watch {
  public:
    using clock = std::chrono::steady_clock;
    /// The broker tries a delivery to a full or missing queue again after about three minutes.
    static constexpr std::chrono::minutes grace{4};

    explicit rung_watch(std::chrono::milliseconds time) : time_(time) {}

    /// `ready`: the tasks that wait there. Returns true, once, if none has left for the rung's time
    /// and the grace.
    bool on_count(std::uint32_t ready, clock::time_point now);

  private:
    std::chrono::milliseconds time_;
    std::uint32_t ready_ = 0;
    clock::time_point moved_at_ = {};
    bool is_told_ = false;
};

/// The tasks of this worker that wait in a rung. Policies may end their wait too soon: `expires`
/// deletes the rung with them, `message-ttl` gives them back.
class waiting_tasks {
  public:
    using clock = std::chrono::steady_clock;
    /// A queue without a leader may say for a moment that it is empty.
    static constexpr std::chrono::seconds doubt_time{3};

    /// The broker has confirmed a task that is to wait until then.
    void add(clock::time_point now, clock::time_point until) { tasks_.push_back({now, until}); }

    /// The first of these moments; nothing if no task waits.
    std::optional<clock::time_point> next_due() const;

    /// The rung is gone. Returns how many tasks have gone with it.
    std::size_t lose_all(clock::time_point now);

    /// `ready`: the tasks in the rung, as the broker has answered to a question of `asked_at`.
    /// Returns true, once, if there have been too few for some time.
    bool on_count(std::uint32_t ready, clock::time_point asked_at, clock::time_point now);

  private:
    struct task {
        clock::time_point since;
        clock::time_point until;
    };

    void drop_due(clock::time_point now);

    std::deque<task> tasks_; // in the order in which they came
    std::optional<clock::time_point> too_few_since_;
    bool is_told_ = false;
};

/// A count of failed tasks. It notices that their queue does not keep all tasks: a length limit may
/// make it drop the oldest.
class kept_tasks {
  public:
    void add() { ++kept_; }
    bool is_empty() const { return kept_ == 0; }

    /// `ready`: the tasks that are there. Returns how many are missing since the last call.
    std::uint64_t on_count(std::uint32_t ready);

  private:
    std::uint64_t kept_ = 0; // since the last call
    std::uint64_t ready_ = 0;
};

} // namespace taskwire::tools::worker

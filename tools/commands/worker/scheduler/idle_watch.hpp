#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

/// The watch that finds out when a worker has nothing left to do: its queues are empty, or no task
/// has come for long. It asks the broker only when no task has come for a moment, and less and less
/// often while tasks are left.
/// *Thread safety*: none.
class idle_watch {
  public:
    enum class finding {
        none,
        must_ask, // whether the queues are empty; on_answer() must follow
        idle_for_long,
        empty,
    };

    static constexpr std::chrono::milliseconds pause_first{50};
    static constexpr std::chrono::milliseconds pause_last{1'000};
    /// From the end of a channel until the broker shows its tasks in the queue: some milliseconds,
    /// unless it is busy.
    static constexpr std::chrono::seconds return_time_max{2};

    idle_watch(bool until_empty, std::optional<std::chrono::milliseconds> idle_time_max)
        : until_empty_(until_empty), idle_time_max_(idle_time_max) {}

    // in
    /// Call it whenever the worker has become idle, and before look(). `activity` changes with each
    /// task. While it `expects_tasks`, for example under a rate limit, no idle time passes.
    void see(bool is_idle, bool expects_tasks, std::uint64_t activity, time_point now);
    void on_answer(bool is_empty, time_point now);
    /// The broker has taken tasks back.
    void on_taken_back(time_point now);

    // out
    finding look(time_point now);
    /// When to look next.
    time_point next_at() const;

  private:
    /// In a cluster an answer may overtake a delivery.
    static constexpr int empty_answers_needed = 2;

    /// For nothing but the time to pass.
    bool is_waiting() const { return idle_since_ != never && !is_asking_; }
    void forget_answers();
    time_point idle_until() const;
    time_point question_at() const;

    bool until_empty_;
    std::optional<std::chrono::milliseconds> idle_time_max_;
    std::uint64_t activity_ = 0;
    time_point idle_since_ = never;
    time_point starved_since_ = never; // idle, and no task is expected
    time_point quiet_since_ = {};      // the last task, or the last answer
    time_point returning_until_ = {};
    backoff pauses_{pause_first, pause_last};
    std::chrono::milliseconds pause_ = pauses_.next();
    int empty_answers_ = 0; // in a row
    bool is_asking_ = false;
    bool is_answer_stale_ = false; // tasks have moved since the question
};

} // namespace taskwire::tools::scheduling

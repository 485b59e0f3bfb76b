#pragma once

#include <scheduler/task_facts.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::tools::scheduling {

/// The attempts to have a copy of a task kept: when the next one is due, and when all are over. A
/// copy on its way is awaited for longer than new ones are tried: else the task may be there twice.
/// *Thread safety*: none.
class copy_attempts {
  public:
    static constexpr std::chrono::seconds pause_first{1};
    static constexpr std::chrono::seconds pause_last{30};
    /// For a copy that nobody wants, or whose task's worker was told to end. A service
    /// manager may kill the worker after ten seconds.
    static constexpr std::chrono::seconds grace{3};

    copy_attempts() = default;
    /// The first attempt is on its way.
    copy_attempts(time_point tried_until, time_point awaited_until)
        : tried_until_(tried_until), awaited_until_(awaited_until), is_under_way_(true) {}

    bool is_under_way() const { return is_under_way_; }

    void on_failure(time_point now) {
        is_under_way_ = false;
        again_at_ = now + pause_;
        pause_ = std::min(pause_ * 2, pause_last);
    }
    /// Call it if is_due().
    void begin_next() {
        is_under_way_ = true;
        again_at_ = never;
    }
    /// Ends it earlier. If there is still time, the next attempt is due at once.
    void shorten(time_point tried_until, time_point awaited_until) {
        tried_until_ = std::min(tried_until_, tried_until);
        awaited_until_ = std::min(awaited_until_, awaited_until);
        again_at_ = std::min(again_at_, time_point{});
    }

    bool is_over(time_point now) const {
        return now >= (is_under_way_ ? awaited_until_ : tried_until_);
    }
    bool is_due(time_point now) const {
        return !is_under_way_ && now >= again_at_ && now < tried_until_;
    }
    /// When to ask again.
    time_point next_at() const {
        return is_under_way_ ? awaited_until_ : std::min(again_at_, tried_until_);
    }

  private:
    time_point tried_until_ = never;
    time_point awaited_until_ = never;
    time_point again_at_ = never;
    std::chrono::seconds pause_ = pause_first;
    bool is_under_way_ = false;
};

} // namespace taskwire::tools::scheduling

#pragma once

#include <commands/worker/scheduler/actions.hpp>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

/// The output of the scheduler and its parts: actions in order, and the next deadline.
/// *Thread safety*: none.
class action_queue {
  public:
    template <class Action>
    void push(Action&& action) {
        actions_.emplace_back(std::forward<Action>(action));
    }
    std::optional<any_action> pop() {
        if (next_ < actions_.size())
            return std::move(actions_[next_++]);
        actions_.clear();
        next_ = 0;
        return std::nullopt;
    }

    void wake_at(time_point due_at) { deadline_ = std::min(deadline_, due_at); }
    /// True if `due_at` has come. If not, the scheduler is woken at `due_at`.
    bool is_due(time_point due_at, time_point now) {
        if (due_at > now)
            wake_at(due_at);
        return due_at <= now;
    }
    /// After this call, every pending timer must be set again.
    void clear_deadline() { deadline_ = never; }
    time_point deadline() const { return deadline_; }

  private:
    std::vector<any_action> actions_;
    std::size_t next_ = 0;
    time_point deadline_ = never;
};

} // namespace taskwire::tools::scheduling

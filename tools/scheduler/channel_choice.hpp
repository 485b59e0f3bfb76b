#pragma once

#include <cstddef>
#include <optional>

namespace taskwire::tools::scheduling {

struct channel_state {
    bool is_consuming = true;
    bool has_task = false;  // which is not settled yet
    bool must_rest = false; // a lease keeps its task, or none may begin
};

/// The choice of the channels that take tasks: all, or only one while a task must run alone
/// or the command fails; see breaker. The others go on when an ordinary task comes, not before:
/// after a crash several tasks must run alone, one after the other, and to cancel a consumer each
/// time could harm them. A quorum queue counts a delivery that crosses with the cancel as a failed
/// one.
/// *Thread safety*: none.
class channel_choice {
  public:
    /// `of_lone_task`: the channel of a task that must run alone, if there is one.
    void choose(std::optional<std::size_t> of_lone_task, bool is_breaker_open, bool has_waiting) {
        if (of_lone_task)
            only_ = of_lone_task;
        else if (is_breaker_open)
            only_ = only_.value_or(0);
        else if (has_waiting)
            only_.reset();
    }
    void choose_all() { only_.reset(); }

    bool is_only(std::size_t number) const { return only_ == number; }
    bool includes(std::size_t number) const { return !only_ || *only_ == number; }

    /// Whether the channel takes tasks now, or rests.
    bool may_take(std::size_t number, const channel_state& is) const {
        // To consume again takes another channel; the end of this one would requeue its task.
        const bool is_bound = !is.is_consuming && is.has_task;
        return includes(number) && !is_bound && !is.must_rest;
    }

  private:
    std::optional<std::size_t> only_;
};

} // namespace taskwire::tools::scheduling

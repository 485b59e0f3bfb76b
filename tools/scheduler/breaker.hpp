#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace taskwire::tools::scheduling {

/// A guard that keeps a command that always fails from using up the attempts of all tasks. After so
/// many failures in a row it is open: then no task begins but one now and then, alone, to try the
/// command. The first success closes it.
class breaker {
  public:
    using clock = std::chrono::steady_clock;

    static constexpr std::chrono::seconds pause_first{1};
    static constexpr std::chrono::seconds pause_last{10};

    /// `failure_count_max`: 0 keeps it closed.
    explicit breaker(std::uint64_t failure_count_max) : failure_count_max_(failure_count_max) {}

    void on_success() {
        failure_count_ = 0;
        pause_ = pause_first;
    }

    /// Returns true if this failure has opened it.
    bool on_failure(clock::time_point now) {
        ++failure_count_;
        if (!is_open()) {
            next_at_ = now + pause_last;
            return false;
        }
        next_at_ = now + pause_;
        pause_ = std::min(pause_ * 2, pause_last);
        return failure_count_ == failure_count_max_;
    }

    /// A task begins; `running` counts it, too.
    void on_begin(std::size_t running, clock::time_point now) {
        if (!is_open() && !has_room(running))
            next_at_ = now + pause_last;
    }

    /// True if a task may begin besides `running` others. Those may fail, too, so that while tasks
    /// fail fewer and fewer run at a time. But they may also run for hours: so one more begins now
    /// and then.
    bool may_begin(std::size_t running, clock::time_point now) const {
        return is_open() ? running == 0 && now >= next_at_
                         : has_room(running + 1) || now >= next_at_;
    }

    bool is_open() const { return failure_count_max_ > 0 && failure_count_ >= failure_count_max_; }
    /// When a task may begin again, if it is open.
    clock::time_point next_at() const { return next_at_; }

  private:
    bool has_room(std::size_t running) const {
        return failure_count_ == 0 || failure_count_max_ == 0 ||
               failure_count_ + running <= failure_count_max_;
    }

    std::uint64_t failure_count_max_;
    std::uint64_t failure_count_ = 0; // since the last success
    std::chrono::seconds pause_ = pause_first;
    clock::time_point next_at_ = {};
};

} // namespace taskwire::tools::scheduling

#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::tools::scheduling {

/// Decides when a worker asks whether the permits of its running commands still count, and when it
/// presumes them lost. A node that is cut off from its cluster keeps the worker's consumers, while
/// the majority gives their permits away after about 90 s. Only the leader of the permits' queue
/// can answer a check, and only while it has a majority.
///
/// The time counts from the first unanswered check, so a worker that was suspended asks before it
/// gives up. This class has no I/O and no clock. *Thread safety*: none.
class permit_check {
  public:
    static constexpr std::chrono::seconds interval{5};
    static constexpr std::chrono::seconds silence_max{60};

    /// Call it whenever a command may have started or ended.
    void update(bool has_running_commands, time_point now) {
        if (!has_running_commands)
            *this = {};
        else if (due_at_ == never)
            due_at_ = now + interval;
    }
    void on_asked(time_point now) {
        if (due_at_ == never)
            return;
        due_at_ = now + interval;
        if (!has_expired_)
            expires_at_ = std::min(expires_at_, now + silence_max);
    }
    void on_answer() {
        expires_at_ = never;
        has_expired_ = false;
    }
    /// Returns true when the permits must be presumed lost, once for each silence.
    bool take_expiry(time_point now) {
        if (now < expires_at_)
            return false;
        expires_at_ = never;
        has_expired_ = true;
        return true;
    }

    /// When to send the next check; `never` if no command runs.
    time_point due_at() const { return due_at_; }
    time_point expires_at() const { return expires_at_; }

  private:
    time_point due_at_ = never;
    time_point expires_at_ = never;
    bool has_expired_ = false;
};

} // namespace taskwire::tools::scheduling

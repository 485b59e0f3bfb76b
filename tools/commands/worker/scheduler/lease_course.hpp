#pragma once

#include <commands/worker/scheduler/actions.hpp>
#include <commands/worker/scheduler/lease_state.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::scheduling {

/// How the broker has answered to a step of a lease.
struct lease_answer {
    bool has_failed = false;  // it cannot be asked, or has refused something else than a copy
    std::string queue = {};   // `declare`: its name, also after a failure
    bool is_confirmed = true; // `publish`
    std::optional<std::uint64_t> turn = {}; // `take_oldest`: of that copy; nothing: there was none
};

/// The course of one lease: which step is next, by the rules of lease_state, and when. After a
/// failure it waits, each time longer.
/// *Thread safety*: none. No I/O: it returns actions, and is given the answers.
class lease_course {
  public:
    static constexpr std::chrono::milliseconds pause_first{100};
    static constexpr std::chrono::milliseconds pause_last{10'000};

    explicit lease_course(std::chrono::milliseconds time) : state_(time) {}

    /// The next step, if one is due; answer() must follow.
    std::optional<action::lease> next(time_point now);
    void answer(const lease_answer& says, time_point now);

    bool is_under_way() const { return is_under_way_; }
    /// A copy has gone back to the task's own queue, or is about to.
    bool is_lost() const { return !is_under_way_ && step_ == lease_step::lose; }
    /// When to ask for the next step.
    time_point next_at() const { return is_under_way_ || is_lost() ? never : at_; }
    /// The last queue known to have a copy; "" until there is one.
    const std::string& held_in() const { return held_in_; }
    /// What is to be deleted when it is over.
    std::vector<std::string> queues() const;

  private:
    lease_state state_;
    lease_step step_ = lease_step::replace;
    time_point at_ = {};
    backoff pause_{pause_first, pause_last};
    bool is_under_way_ = false;
    std::string queue_;             // the present one
    std::vector<std::string> left_; // those before
    std::string held_in_;
};

} // namespace taskwire::tools::scheduling

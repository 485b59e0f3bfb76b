#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include <simulation/basics.hpp>
#include <simulation/tasks/rules.hpp>

namespace taskwire::simulation::tasks {

/// Virtual time, and what happens in it, in its order.
class timeline {
  public:
    using action = std::function<void()>;

    time_point now() const { return now_; }
    void after(duration pause, action what) { events_.emplace(now_ + pause, std::move(what)); }
    /// Lives through the next event. False: there is none.
    bool step() {
        if (events_.empty())
            return false;
        const auto next = events_.extract(events_.begin());
        now_ = next.key();
        next.mapped()();
        return true;
    }

  private:
    std::multimap<time_point, action> events_;
    time_point now_{std::chrono::hours{1}};
};

/// How others tell a process something. While it is suspended, that waits; when it has died, it
/// never comes.
class process_address {
  public:
    struct state {
        time_point awake_at;
        std::deque<timeline::action> waiting; ///< in their order
    };

    process_address(timeline& time, std::weak_ptr<state> to) : time_(&time), to_(std::move(to)) {}

    void after(duration pause, timeline::action what) const {
        time_->after(pause, [here = *this, what = std::move(what)] { here.arrive(what); });
    }

  private:
    void arrive(const timeline::action& what) const {
        const auto to = to_.lock();
        if (!to)
            return;
        if (to->waiting.empty() && to->awake_at <= time_->now())
            return what();
        to->waiting.push_back(what);
        if (to->waiting.size() == 1)
            wake_later(*to);
    }

    void wake_later(const state& to) const {
        time_->after(to.awake_at - time_->now(), [here = *this] { here.wake(); });
    }

    void wake() const {
        while (const auto to = to_.lock()) {
            if (to->waiting.empty())
                return;
            if (to->awake_at > time_->now())
                return wake_later(*to);
            const auto next = std::move(to->waiting.front());
            to->waiting.pop_front();
            next();
        }
    }

    timeline* time_;
    std::weak_ptr<state> to_; ///< as long as it lives
};

class process {
  public:
    explicit process(timeline& time)
        : time_(time), state_(std::make_shared<process_address::state>()) {}
    process(const process&) = delete;
    process& operator=(const process&) = delete;
    ~process() = default;

    time_point now() const { return time_.now(); }
    process_address address() const { return {time_, state_}; }
    void after(duration pause, timeline::action what) const {
        address().after(pause, std::move(what));
    }
    void suspend(duration pause) { state_->awake_at = std::max(state_->awake_at, now() + pause); }
    /// In the future while it is suspended.
    time_point awake_since() const { return state_->awake_at; }

  private:
    timeline& time_;
    std::shared_ptr<process_address::state> state_;
};

/// What surrounds all processes.
struct surroundings {
    timeline time;
    dice roll;
    transcript log;
    duration latency_max{}; ///< of connections, in one direction
    rule_coverage coverage = {};

    void tell(std::string_view who, std::string_view what) const {
        if (log.printing())
            log.print(time.now(), who, what);
    }
};

} // namespace taskwire::simulation::tasks

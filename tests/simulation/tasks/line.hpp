#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include <simulation/tasks/broker.hpp>
#include <simulation/tasks/timeline.hpp>

namespace taskwire::simulation::tasks {

/// A connection of a process, which opens it again when it was lost. What crosses it keeps its
/// order, or is lost with it. It lives as long as the process.
class line {
  public:
    /// `on_open`, `on_lost`: each time. `on_cut` comes at once, for the judges.
    line(surroundings& all, const process& owner, broker& host, timeline::action on_open,
         timeline::action on_lost, timeline::action on_cut);
    line(const line&) = delete;
    line& operator=(const line&) = delete;
    ~line();

    /// `ask` happens at the broker. `answer` comes here afterwards: with false if the connection is
    /// lost before, or not open.
    void call(timeline::action ask, std::function<void(bool)> answer);
    void send(timeline::action ask) {
        call(std::move(ask), [](bool) {});
    }
    /// For the broker: brings an event here, unless the connection is lost meanwhile.
    std::function<void(timeline::action)> way_back();
    /// 0: it is not open.
    broker::session session() const { return wire_ ? wire_->number : 0; }

    /// A further channel of the present connection; the session is the first.
    broker::session open_channel();
    /// The broker has closed it.
    void forget_channel(broker::session which) { std::erase(wire_->channels, which); }
    const std::vector<broker::session>& channels() const;

    /// True if it is open, and not cut.
    bool is_intact() const { return wire_ && !wire_->is_cut; }
    time_point awake_since() const { return owner_.awake_since(); }
    /// Since when it has been intact and its process awake; in the future if that is not so.
    time_point usable_since() const {
        return is_intact() ? std::max(wire_->opened_at, awake_since()) : never;
    }
    /// The broker reads nothing from it until then, as during an alarm.
    void block_until(time_point end) {
        if (wire_)
            wire_->there_at = std::max(wire_->there_at, end);
    }

    /// Both ends learn it later, in any order.
    void cut(duration told_here_after, duration told_there_after);
    /// Tells the book that a fault hits the tasks that its channels lose until then.
    void note_fault(time_point until = never);
    /// Its process ends in order, so the end of the connection is no fault.
    void on_exit() { is_exiting_ = true; }

  private:
    struct wire {
        broker::session number = 0;
        std::vector<broker::session> channels; ///< the others
        time_point opened_at;
        bool is_cut = false;
        time_point there_at; ///< the last of what is on its way
        time_point here_at;
    };

    duration until_arrival(time_point& last);
    void open();
    void tell_broker(duration after);
    void lose(const std::shared_ptr<wire>& which);

    surroundings& all_;
    const process& owner_;
    broker& host_;
    timeline::action on_open_;
    timeline::action on_lost_;
    timeline::action on_cut_;
    std::shared_ptr<wire> wire_;
    std::map<std::uint64_t, std::function<void(bool)>> waiting_; ///< for answers
    std::uint64_t last_call_ = 0;
    bool is_exiting_ = false;
};

} // namespace taskwire::simulation::tasks

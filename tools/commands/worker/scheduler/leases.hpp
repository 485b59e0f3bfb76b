#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/lease_course.hpp>
#include <commands/worker/scheduler/task_facts.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::scheduling {

enum class removal { done, failed, refused };

/// A lease keeps a copy of a long task in a queue of its own, because the broker would take the
/// delivery back; see lease_state. This class tracks each lease until its queue is deleted. A lease
/// may outlive its task: a step in flight is awaited, and a deletion is tried again.
/// *Lifetimes*: the action queue is borrowed. *Thread safety*: none.
class leases {
  public:
    /// What a worker wants of a lease.
    enum class aim {
        hold,
        leave, // its copy is to go back to the task's queue
        end,   // its copy is deleted
    };
    struct removal_result {
        std::optional<task_name> finished = {}; // its copy is still there, and may come again
        bool is_given_up = false;
    };

    /// `time`: until the broker gives a copy back.
    leases(std::chrono::milliseconds time, action_queue& actions)
        : time_(time), actions_(actions) {}

    /// Returns its number, which is not 0.
    std::uint64_t open(delivery_number task);
    /// Requests the next step of a lease, if one is due. Returns false if the lease is lost.
    bool advance(std::uint64_t lease, const outgoing& copy, time_point now);
    /// True if another queue than before holds the task.
    bool answer(std::uint64_t lease, const lease_answer& says, time_point now);
    /// `finished`: the task is done.
    void end(std::uint64_t lease, aim how, std::optional<task_name> finished, time_point now);

    /// Deletes the queue of a lease with what is in it. It tries again until the copy has gone
    /// back: whoever takes that deletes the queue.
    void remove(std::string queue, time_point now, std::optional<task_name> finished = {});
    removal_result on_removed(const std::string& queue, removal how, time_point now);
    void retry_removals(time_point now);

    /// 0: the task has ended, or has given up the lease.
    delivery_number task_of(std::uint64_t lease) const;
    /// Those that have leases, the oldest lease first.
    std::vector<delivery_number> tasks() const;
    /// The last queue known to have a copy; "" until there is one.
    const std::string& held_in(std::uint64_t lease) const {
        return entries_.at(lease).course.held_in();
    }
    /// True while the acknowledgement of the original may be lost. The broker would then deliver
    /// that again, and the task must not run a second time.
    bool has_original(std::uint64_t lease) const { return entries_.at(lease).has_original; }
    void set_has_original(std::uint64_t lease, bool value) {
        entries_.at(lease).has_original = value;
    }
    bool is_empty() const { return entries_.empty() && removals_.empty(); }

  private:
    struct entry {
        lease_course course;
        delivery_number task = 0;
        aim wants = aim::hold;
        bool has_original = false;
        std::optional<task_name> finished = {};
    };
    struct pending_removal {
        std::string queue;
        time_point tried_until;
        time_point again_at = never; // `never` while an attempt is under way
        std::optional<task_name> finished = {};
    };

    void conclude(std::uint64_t lease, time_point now);

    std::chrono::milliseconds time_;
    action_queue& actions_;
    std::map<std::uint64_t, entry> entries_;
    std::uint64_t last_number_ = 0;
    std::vector<pending_removal> removals_;
};

} // namespace taskwire::tools::scheduling

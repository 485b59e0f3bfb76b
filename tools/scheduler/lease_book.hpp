#pragma once

#include <scheduler/agenda.hpp>
#include <scheduler/held_task.hpp>
#include <scheduler/lease_course.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::scheduling {

enum class removal { done, failed, refused };

/// The leases of a worker by their numbers, each until its queue is deleted. A lease may outlive
/// its task: a step that is under way is awaited, and a deletion is tried again.
/// *Lifetimes*: the agenda is borrowed. *Thread safety*: none.
class lease_book {
  public:
    /// What a worker wants of a lease.
    enum class aim {
        hold,
        leave, // its copy is to go back to the task's queue
        end,   // its copy is deleted
    };
    struct removal_result {
        std::optional<finished_task> finished = {}; // its copy is still there, and may come again
        bool is_given_up = false;
    };

    /// `time`: until the broker gives a copy back.
    lease_book(std::chrono::milliseconds time, agenda& out) : time_(time), out_(out) {}

    /// Returns its number, which is not 0.
    std::uint64_t open(delivery_number task);
    /// Orders the next step of the task's lease, if one is due. False if the lease is lost.
    bool advance(const held_task& task, time_point now);
    /// True if another queue than before holds the task.
    bool answer(std::uint64_t lease, const lease_answer& says, time_point now);
    /// `finished`: the task is done.
    void end(std::uint64_t lease, aim how, std::optional<finished_task> finished, time_point now);

    /// Deletes the queue of a lease with what is in it. It tries again until the copy has gone
    /// back: whoever takes that deletes the queue.
    void remove(std::string queue, time_point now, std::optional<finished_task> finished = {});
    removal_result on_removed(const std::string& queue, removal how, time_point now);
    void retry_removals(time_point now);

    /// 0: the task has ended, or has given up the lease.
    delivery_number task_of(std::uint64_t lease) const;
    /// Those that have leases, the oldest lease first.
    std::vector<delivery_number> tasks() const;
    /// The last queue known to have a copy; "" until there is one.
    const std::string& held_in(std::uint64_t lease) const {
        return leases_.at(lease).course.held_in();
    }
    bool is_empty() const { return leases_.empty() && removals_.empty(); }

  private:
    struct entry {
        lease_course course;
        delivery_number task = 0;
        aim wants = aim::hold;
        std::optional<finished_task> finished = {};
    };
    struct pending_removal {
        std::string queue;
        time_point tried_until;
        time_point again_at = never; // `never` while an attempt is under way
        std::optional<finished_task> finished = {};
    };

    void conclude(std::uint64_t lease, time_point now);

    std::chrono::milliseconds time_;
    agenda& out_;
    std::map<std::uint64_t, entry> leases_;
    std::uint64_t last_number_ = 0;
    std::vector<pending_removal> removals_;
};

} // namespace taskwire::tools::scheduling

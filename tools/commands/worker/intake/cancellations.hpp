#pragma once

#include <commands/worker/intake/in_flight.hpp>
#include <commands/worker/scheduler/scheduler.hpp>
#include <common/task_format/roll_call.hpp>

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The task selections that `taskwire cancel` commands have sent for one queue, and the matching
/// tasks in this worker. A selection expires unless its command renews it. The class does no I/O.
class cancellations {
  public:
    struct response {
        cancel_progress progress = {};
        std::vector<scheduling::delivery_number> tasks = {}; // for scheduler::cancel_tasks()
    };

    bool is_empty() const { return runs_.empty(); }
    response on_request(cancel_request request, const std::string& worker_id,
                        const scheduling::scheduler& tasks, std::size_t queue, in_flight& held,
                        scheduling::time_point now);
    /// Returns true if the task is cancelled. `id` is the task's id in this worker.
    bool on_delivery(const delivery& task, const std::string& id, scheduling::time_point now);

  private:
    struct cancel_run {
        // Ids are matched separately from the filters, because a task without a message id can also
        // be selected by the id that the worker has generated for it.
        task_selection names = {};
        task_selection filters = {};
        std::uint64_t part_count = 0;
        std::uint64_t reported_count = 0;
        std::deque<found_task> unreported = {};
        scheduling::time_point expires_at = {};
        bool is_cancelling = false;

        void add_part(task_selection part);
        /// Returns the id under which the task is selected, or nothing if the task does not match.
        std::optional<std::string> select(const delivery& task, const std::string& id) const;
        void report(std::uint64_t received_count, cancel_progress& out);
    };

    void expire(scheduling::time_point now);
    bool has_room() const;

    std::map<std::string, cancel_run> runs_; // by cancel_request::id
};

} // namespace taskwire::tools::worker

#pragma once

#include <scheduler/desk.hpp>
#include <worker/task_copy.hpp>
#include <worker/task_info.hpp>

#include <taskwire/message.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::worker {

/// The queue and slot that a task runs in, and what limits it there.
struct task_place {
    std::string queue = {};
    std::uint64_t slot = 1;
    std::optional<std::chrono::milliseconds> timeout = {};
    std::optional<std::uint64_t> max_attempts = {};
};

/// The number of this attempt at the task: one more than have failed, which "task-attempt" tells.
/// A lost run is no attempt; the next one has the same number.
std::uint64_t attempt_of(const spec::basic::properties& properties);

/// What the delivery tells of the task's lost runs. A quorum queue counts them in
/// "x-delivery-count" and "x-acquired-count"; a copy of the task begins at 0 again, and carries the
/// earlier ones in "task-crashes".
scheduling::lost_run_marks lost_run_marks_of(const delivery& task);

/// True if the task may have begun to run before. A copy is a new message for the broker.
bool is_redelivered(const delivery& task);

/// The lease queue that the task has come back from, or that its copy waits in; "" if there is
/// none. Its text lives as long as `task`.
std::string_view lease_of(const delivery& task);
/// The number of the copy's turn; see lease_state.
std::uint64_t lease_turn_of(const delivery& task);

/// Where the task was published; a copy tells it in its headers.
task_origin origin_of(const delivery& task);

scheduling::task_identity identify(const delivery& task);

/// How long a task must still wait by its headers.
delay_left delay_of(const delivery& task, std::chrono::system_clock::time_point now);

/// True if a body needs no rule of the desk, as most do.
bool is_plain(const delivery& task);

/// What a desk has to know of it. `id` is for a task whose sender gave it none; `queue` is the work
/// queue. Without `must_be_known` the task is not recognized when it comes again.
scheduling::task_facts facts_of(const delivery& task, const std::string& id, const std::string& queue,
                          bool must_be_known);

/// The information about a delivery for its child. `id` is for a task whose sender gave it none.
task_info describe_task(const delivery& from, const task_place& where, const std::string& id);

} // namespace taskwire::tools::worker

#pragma once

#include <scheduler/task_facts.hpp>
#include <task_format/task_copy.hpp>
#include <task_format/task_parser.hpp>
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

scheduling::task_identity identify(const delivery& task);

/// What the scheduler has to know of it. `id` is for a task whose sender gave it none; `queue` is
/// the work queue. Without `must_be_known` the task is not recognized when it comes again.
scheduling::task_facts facts_of(const delivery& task, const std::string& id,
                                const std::string& queue, bool must_be_known);

/// The information about a delivery for its child. `id` is for a task whose sender gave it none.
task_info describe_task(const delivery& from, const task_place& where, const std::string& id);

} // namespace taskwire::tools::worker

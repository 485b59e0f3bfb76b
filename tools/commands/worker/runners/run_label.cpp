#include <commands/worker/runners/run_label.hpp>

#include <common/task_format/task_parser.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::tools::worker {

run_label label_of(const held_delivery& task, std::size_t slot) {
    return {task.id, attempt_of(task.message->properties()), task.from.queue, slot};
}

scheduling::task_event start_event(const held_delivery& task, const worker_options& options) {
    using std::chrono::milliseconds;
    scheduling::task_event result = label_of(task, 0).event(scheduling::event_kind::begun);
    // Only the metrics need the waiting time.
    if (const auto since = options.health_address ? ready_since(*task.message) : std::nullopt) {
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        result.waited = std::max(std::chrono::floor<milliseconds>(now) - *since, milliseconds{0});
    }
    return result;
}

} // namespace taskwire::tools::worker

#include <commands/failed/ownership.hpp>

#include <common/task_format/task_parser.hpp>
#include <queues/browse/dead_letters.hpp>

#include <algorithm>
#include <vector>

namespace taskwire::tools::failed {

std::string skipped_source_of(const delivery& message, const failed_options& options) {
    std::string worker_queue = source_queue_of(message);
    const std::vector<std::string> sources = browse::source_queues_of(message);
    if (worker_queue == options.queue || std::ranges::count(sources, options.queue) > 0)
        return {};
    const bool skips_dead_letters = options.changes_all() && options.queue != options.failed_queue;
    if (worker_queue.empty() && skips_dead_letters && !sources.empty())
        return sources.front();
    return worker_queue;
}

} // namespace taskwire::tools::failed

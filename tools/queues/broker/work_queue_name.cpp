#include <queues/broker/work_queue_name.hpp>

#include <common/cli/option_value.hpp>
#include <common/cli/usage_error.hpp>
#include <common/task_format/format.hpp>

#include <format>

namespace taskwire::tools {

void check_work_queue_name(const std::string& queue) {
    const std::size_t longest = short_string_size_max - work_queue_name_size_max();
    if (queue.size() + longest > short_string_size_max)
        throw usage_error(std::format("QUEUE has {} bytes, and the names of its retry and lease "
                                      "queues need up to {} more; AMQP allows {}",
                                      queue.size(), longest, short_string_size_max));
}

} // namespace taskwire::tools

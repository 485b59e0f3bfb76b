#pragma once

#include <commands/topology/options.hpp>
#include <common/cli/shared_options.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/limit_queues.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::topology {

/// Who will use the queues, and where.
struct tenant {
    std::string vhost;
    std::string user;
    std::vector<work_queue_names> queues;
    std::vector<binding> bindings = {}; // of the first
    std::vector<limit_queues> limits = {};
};

/// Definitions for `rabbitmqctl import_definitions`, as JSON. Queues that exist stay as they are.
/// `bindings` are those of the first queue.
std::string render_definitions(const std::vector<planned_queue>& queues, const std::string& vhost,
                               const std::vector<binding>& bindings = {});

/// A script for sh that imports them, and gives the user the rights that producers and workers need
/// when they create nothing.
std::string render_commands(const std::vector<planned_queue>& queues, const tenant& whose);

} // namespace taskwire::tools::topology

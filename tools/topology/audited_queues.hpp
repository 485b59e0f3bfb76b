#pragma once

#include <topology/options.hpp>
#include <topology/policy_rules.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::topology {

struct audited_queue {
    management::queue_info info;
    queue_role role;
    std::string label;        // its name, or "mails.retry.*" for all of that role
    std::string failed_queue; // of its work queue
};

/// The queue as the API will list it once it is declared.
management::queue_info as_listed(const planned_queue& queue);

/// The queues of the work queues in `options`, ordered by role: those that exist, those that are
/// planned, and an example of the lease and reply queues, which get random names.
std::vector<audited_queue> audited_queues(const topology_options& options,
                                          std::vector<management::queue_info> listed,
                                          std::vector<planned_queue> planned);

} // namespace taskwire::tools::topology

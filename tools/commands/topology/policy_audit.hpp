#pragma once

#include <commands/topology/options.hpp>
#include <commands/topology/policy_rules.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::topology {

/// What the management API says about a vhost.
struct vhost_facts {
    std::string name;
    std::vector<management::queue_info> queues;
    management::policy_set policies;
    std::optional<std::uint64_t> queue_limit;
};

struct policy_report {
    std::string text;
    std::size_t finding_count = 0;
};

/// Checks the work queues in `options` and their related queues against policy_rules(). Each key of
/// a policy is reported once, with its effects on all queues. A policy that may or may not apply is
/// reported too, and marked as uncertain.
policy_report audit_policies(const topology_options& options,
                             const std::vector<planned_queue>& planned, const vhost_facts& vhost);

} // namespace taskwire::tools::topology

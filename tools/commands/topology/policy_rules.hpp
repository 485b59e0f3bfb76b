#pragma once

#include <queues/management/policies.hpp>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::topology {

/// `starts` holds the records of a shared rate. The other queues of a limit hold no messages.
enum class queue_role { work, retry, lease, failed, reply, schedule, starts };

/// A queue on which a rule's key is set to `value`.
struct rule_input {
    const nlohmann::json& value;
    const management::queue_settings& settings;
    const std::string& failed_queue;
    broker_version version;
};

/// A `finding` needs a correction. A `note` loses and hides nothing in ordinary use.
enum class rule_level { finding, note };

/// What a key of a policy does to queues in certain roles.
struct policy_rule {
    std::string_view key; // "max-length" also stands for "max-length-bytes"
    std::vector<queue_role> roles;
    bool (*applies)(const rule_input&);
    rule_level level;
    std::string_view effect; // {} is the value
};

/// The table in docs/hosted-brokers.md is checked against this one.
std::span<const policy_rule> policy_rules();

/// Returns the first rule that applies, or null if the key is harmless for this queue.
const policy_rule* find_rule(std::string_view key, queue_role role, const rule_input& input);

} // namespace taskwire::tools::topology

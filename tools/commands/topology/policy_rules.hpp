#pragma once

#include <queues/management/policies.hpp>

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::topology {

/// What taskwire uses a queue for. A `starts` queue records the task starts of a shared rate. The
/// other queues of a shared limit hold no messages, so they are not audited.
enum class queue_role { work, retry, lease, failed, reply, schedule, starts };

/// What a rule examines: the `value` of the rule's key on a queue, and the context of that queue.
struct rule_input {
    const nlohmann::json& value;
    const management::queue_settings& settings;
    const std::string& failed_queue;
    broker_facts facts;
};

/// A `finding` is a setting that must be corrected. A `note` is a setting that neither loses nor
/// hides tasks in ordinary use.
enum class rule_level { finding, note };

/// What a key of a policy does to queues in certain roles.
struct policy_rule {
    std::string_view key; // "max-length" also stands for "max-length-bytes"
    std::vector<queue_role> roles;
    bool (*applies)(const rule_input&);
    rule_level level;
    std::string_view effect; // the text for the report; {} stands for the key's value
};

/// All rules, in the order in which find_rule() tries them. The table in
/// tools/docs/hosted-brokers.md is checked against these rules.
std::span<const policy_rule> policy_rules();

/// Returns the first rule that applies, or null if the key is harmless for this queue.
const policy_rule* find_rule(std::string_view key, queue_role role, const rule_input& input);

} // namespace taskwire::tools::topology

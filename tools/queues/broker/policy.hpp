#pragma once

#include <queues/broker/broker_facts.hpp>

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>

/// Text for RabbitMQ's policies and permissions, which select queues by regular expression.
namespace taskwire::tools {

/// Escapes `text` for use in a regular expression.
std::string quoted_for_pattern(std::string_view text);

/// A regular expression for `queue` and its failed, retry, lease, reply, schedule and shared-limit
/// queues.
std::string work_queue_pattern(const std::string& queue);

/// The definition of the recommended policy. It depends on `facts`, because a broker refuses a
/// key that it does not know.
nlohmann::json safe_policy_definition(const broker_facts& facts);

/// The rabbitmqctl command that sets a policy under which `queue` and its related queues lose no
/// task. That policy overrides any other, because RabbitMQ applies only the policy with the highest
/// priority.
std::string safe_policy(const std::string& queue, const std::string& vhost,
                        const broker_facts& facts);

} // namespace taskwire::tools

#pragma once

#include <string>
#include <string_view>

/// Text for RabbitMQ's policies and permissions, which select queues by regular expression.
namespace taskwire::tools {

/// Escapes `text` for use in a regular expression.
std::string quoted_for_pattern(std::string_view text);

/// Matches `queue` and its other queues.
std::string work_queue_pattern(const std::string& queue);

/// The command that sets a policy under which `queue` and its other queues lose no task. It
/// replaces any other policy: RabbitMQ applies only the one with the highest priority.
std::string safe_policy(const std::string& queue, const std::string& vhost);

} // namespace taskwire::tools

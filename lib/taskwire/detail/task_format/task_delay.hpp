#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include <taskwire/detail/task_format/delay.hpp>
#include <taskwire/message.hpp>

/// Reads a task's delay from its headers.
namespace taskwire::detail::task_format {

/// A header in milliseconds, limited so that arithmetic on it cannot overflow.
std::optional<std::chrono::milliseconds> time_in(const delivery& task, std::string_view name);
/// The longest TTL. RabbitMQ closes the channel of a message with a longer one.
inline constexpr std::chrono::days ttl_max{3650};
/// Parses a TTL. Returns 0 if the text is not a number.
std::chrono::milliseconds parse_milliseconds(std::string_view digits);
std::chrono::milliseconds time_of_retry_queue(std::string_view name);
/// The most recent dead-lettering, which the broker lists first.
std::optional<table_view> last_death(table_view headers);
std::optional<retry_queue_exit> retry_queue_exit_of(const delivery& task);

/// How long the task must still wait.
delay_left delay_of(const delivery& task, std::chrono::system_clock::time_point now);
/// True if the task has failed or was cancelled in another queue. Its delay then no longer applies.
bool has_failed_elsewhere(const delivery& task, std::string_view queue);

} // namespace taskwire::detail::task_format

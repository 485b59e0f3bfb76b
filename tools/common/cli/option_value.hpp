#pragma once

#include <common/cli/option.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools {

/// AMQP's limit for names and properties, in bytes.
inline constexpr std::size_t short_string_size_max = 255;

/// What people type as names and values comes from variables that are not set, from files with
/// Windows lines, and from web pages. These functions return what is wrong with it, to follow a
/// subject: "must not be empty"; "" if nothing is.

/// The name that the help gives an option's value says what it may hold: QUEUE, NAME, EXCHANGE and
/// KEY are names; TEXT, LINE, K=V and others are free text; the rest has neither control characters
/// nor only blanks. No value is empty, except those of takes::text_or_empty().
std::string fault_of_value(const option& row, std::string_view value);

/// For the name of a queue, an exchange or a routing key.
std::string fault_of_name(std::string_view name);

/// True if the value may be any text, so that nothing tells what belongs to it.
bool is_free_text(const option& row);

/// Refuses an operand that is a URL whose -u was forgotten: no message may show it.
/// *Errors*: throws usage_error.
void refuse_url(std::string_view operand);

/// Refuses an operand that cannot be the name of a queue.
/// *Errors*: throws usage_error.
void check_queue(std::string_view operand);

} // namespace taskwire::tools

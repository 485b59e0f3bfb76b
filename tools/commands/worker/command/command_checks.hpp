#pragma once

#include <commands/worker/command/command_template.hpp>

#include <span>
#include <string>
#include <string_view>
#include <vector>

/// The rules for the words of one command, be it COMMAND or a part of a shell line.
/// *Errors*: the functions that refuse throw usage_error.
namespace taskwire::tools::worker {

/// True for a program, such as `env` or `sudo`, that runs the command after its options.
bool names_wrapper(std::string_view word);
bool names_parallel(std::string_view word);

/// `reason` starts with the remedy. What to do if the placeholder is meant as text is appended.
[[noreturn]] void refuse_placeholder(const placeholder& key, std::string_view reason);

/// Refuses the placeholders and variables that would get no value.
void refuse_unreplaced(const text_template& part, const placeholder_options& options);

/// Refuses task text in the code that a program runs. `input` is the command's stdin, as far as
/// the line gives it.
void refuse_injection(std::span<const text_template> words, const text_template& input,
                      const placeholder_options& options);

/// See command_template::operands.
std::vector<text_template> find_operands(std::span<const text_template> words);

} // namespace taskwire::tools::worker

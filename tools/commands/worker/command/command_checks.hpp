#pragma once

#include <commands/worker/command/command_template.hpp>

#include <span>
#include <string>
#include <string_view>
#include <vector>

/// Checks on the words of one command, which is either COMMAND or one command of a shell line.
/// *Errors*: the `refuse_` functions throw usage_error.
namespace taskwire::tools::worker {

/// True for a program, such as `env` or `sudo`, that runs the command after its options.
bool names_wrapper(std::string_view word);
bool names_parallel(std::string_view word);

/// Throws with `reason`, which starts with the remedy. The message then adds what to do if the
/// placeholder is meant as plain text.
[[noreturn]] void refuse_placeholder(const placeholder& key, std::string_view reason);

/// Refuses the placeholders and variables that would get no value.
void refuse_unreplaced(const text_template& part, const placeholder_options& options);

/// Refuses a placeholder that would insert a task's text into code that a program runs. `input` is
/// the here-document or here-string that a shell line gives to the command, if any.
void refuse_injection(std::span<const text_template> words, const text_template& input,
                      const placeholder_options& options);

/// See command_template::operands.
std::vector<text_template> find_operands(std::span<const text_template> words);

} // namespace taskwire::tools::worker

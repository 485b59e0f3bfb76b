#pragma once

#include <commands/worker/command/command_template.hpp>
#include <commands/worker/command/shell_syntax.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools::worker {

/// Finds the placeholders of a shell line, and distinguishes them from the braces of jq, find,
/// xargs, GNU parallel and templates. `syntax` is the parsed `line`.
/// *Errors*: throws usage_error if braces could be either a placeholder or another program's, or if
/// a placeholder is quoted so that the shell would not expand it.
text_template find_shell_placeholders(const std::string& line, const shell_syntax& syntax,
                                      const placeholder_options& options);

/// Returns `line` with each quoted jq program replaced by blanks, except for the program's string
/// literals. In a jq program, `{}` and `{id}` are objects, not placeholders.
std::string without_jq_programs(std::string line);

/// Refuses the placeholder if `text` also contains it in double braces, such as `{{.Name}}` beside
/// `{.Name}`. Both could then belong to a template.
void refuse_beside_template(const placeholder& key, std::string_view text);

} // namespace taskwire::tools::worker

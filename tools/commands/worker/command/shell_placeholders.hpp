#pragma once

#include <commands/worker/command/command_template.hpp>
#include <commands/worker/command/shell_syntax.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools::worker {

/// Tells the placeholders of a shell line from the braces of jq, find, xargs, GNU parallel and
/// templates. `syntax` is that of the line.
/// *Errors*: throws usage_error for braces that could mean either, or that the shell would not
/// expand.
text_template find_shell_placeholders(const std::string& line, const shell_syntax& syntax,
                                      const placeholder_options& options);

/// Replaces jq's quoted programs, apart from their strings, with blanks: `{}` and `{id}` are
/// objects there.
std::string without_jq_programs(std::string line);

/// Refuses a placeholder whose text also has it in double braces, as a template does.
void refuse_beside_template(const placeholder& key, std::string_view text);

} // namespace taskwire::tools::worker

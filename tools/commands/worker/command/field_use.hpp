#pragma once

#include <commands/worker/command/command_template.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// How a command line refers to fields, apart from their variables.
struct field_use {
    std::vector<std::string> paths = {}; // the paths of the field placeholders: "a.b" for {.a.b}
    /// The names in the command line's other braces, such as `size` for `{size}`. If a body has a
    /// field of such a name, the user has probably forgotten the dot of `{.size}`.
    std::vector<std::string> undotted_names = {};
    /// True if the command line names no field and --stdin is not given. The command may then be a
    /// script that reads any field's variable, so each field must fit into a variable.
    bool needs_every_variable = false;
};

/// `reads_stdin` is true if the user says that the command reads the body from stdin.
field_use find_field_use(const command_template& command, const placeholder_options& options,
                         bool reads_stdin);

} // namespace taskwire::tools::worker

#pragma once

#include <commands/worker/command/command_template.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// How a command line refers to fields, apart from their variables.
struct field_use {
    std::vector<std::string> paths = {}; // of its placeholders: "a.b" for {.a.b}
    /// The names in its other braces. A field of such a name shows that the dot was forgotten.
    std::vector<std::string> undotted_names = {};
    /// True if it names no field, so that a script may read any variable.
    bool needs_every_variable = false;
};

/// `reads_stdin` is true if the user says that the command reads the body from stdin.
field_use find_field_use(const command_template& command, const placeholder_options& options,
                         bool reads_stdin);

} // namespace taskwire::tools::worker

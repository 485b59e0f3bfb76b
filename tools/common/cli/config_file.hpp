#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// An `option = value` line; `option` alone has the value "true".
struct config_entry {
    std::string name;
    std::string value;
    std::string place;   // file:line, for messages
    std::string comment; // behind the value; "" if there is none, or if quotes tell them apart
    bool is_in_section = false;
};

/// The entries for all tools, and those under `[section]`; the sections are named after the tools.
/// `#` and `;` begin a comment, at the start of a line or after a blank. A value in quotes, single
/// or double, is taken as it stands between them. `shell` takes the rest of its line. An option
/// may also be written as in the environment, CONFIRM_TIMEOUT. Other sections are left out, with a
/// warning.
/// *Errors*: throws usage_error. Its text quotes only what may be an option's name: somebody may
/// take the file of --url-file for this one.
std::vector<config_entry> read_config_file(const std::string& path, std::string_view section,
                                           std::vector<std::string>& warnings);

} // namespace taskwire::tools

#pragma once

#include <vector>

namespace taskwire::tools {

/// Overwrites the URLs among a program's own arguments, the values of -u, --url, --to-url and
/// --api-url, with their redacted form: every user of the machine can list its processes with their
/// arguments.
void hide_urls(const std::vector<char*>& arguments);

} // namespace taskwire::tools

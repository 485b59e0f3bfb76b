#pragma once

#include <common/cli/option.hpp>

#include <span>

namespace taskwire::tools {

/// Overwrites the value of each option of `table` that takes a URL with its redacted form: every
/// user of the machine can list its processes with their arguments.
void hide_urls(std::span<char* const> arguments, const command_table& table);

} // namespace taskwire::tools

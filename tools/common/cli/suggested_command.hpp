#pragma once

#include <string>
#include <string_view>

/// A taskwire command that a message suggests must reach the same broker as the running command.
namespace taskwire::tools {

struct shared_options;

/// Sets the options that suggested_command() repeats, for the whole process. Call it before any
/// thread starts.
void remember_connection_options(const shared_options& options);

/// Returns `taskwire SUBCOMMAND OPTIONS ARGUMENTS`, where `arguments` are already quoted. It omits
/// --url, because a URL may contain a password.
std::string command_without_url(std::string_view subcommand, std::string_view arguments);

/// The same, with a shell comment that asks for --url if the command needs it.
std::string suggested_command(std::string_view subcommand, std::string_view arguments);

} // namespace taskwire::tools

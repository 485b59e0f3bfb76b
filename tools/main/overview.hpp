#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

/// `taskwire` without a subcommand.
namespace taskwire::tools::overview {

/// Lists the subcommands, answers `help` and --version, and refuses anything else.
int run(const invocation& call);

/// The options and texts of `taskwire` itself, for the manual.
command_table manual_table();

} // namespace taskwire::tools::overview

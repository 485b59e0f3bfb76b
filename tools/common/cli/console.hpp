#pragma once

#include <common/cli/exit_code.hpp>
#include <common/cli/shared_options.hpp>
#include <common/console/reporter.hpp>
#include <common/console/terminal.hpp>

#include <asio/io_context.hpp>

namespace taskwire::tools {

/// Output to stderr with the colours, verbosity and redrawn line that the options ask for; and the
/// event loop of the run, which must not wait for stderr.
struct console {
    /// Prints the warnings about the options and `to` first.
    console(const std::string& tool, const shared_options& options, const connect_options& to,
            reporter::formatter format = nullptr);

    asio::io_context io;
    terminal screen;
    redrawn_line line;
    reporter says;
};

} // namespace taskwire::tools

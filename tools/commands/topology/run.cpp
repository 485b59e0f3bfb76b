#include <commands/topology/run.hpp>

#include <commands/topology/audit.hpp>
#include <commands/topology/options.hpp>
#include <common/cli/console.hpp>
#include <common/io/descriptor.hpp>

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <system_error>

namespace taskwire::tools::topology {

int run(const invocation& call) {
    topology_options options;
    if (const auto text = parse_topology_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    const connect_options to = resolve(options.shared, call.tool);
    console out(call.tool, options.shared, to);
    audit look(out.io, options, to, out.says);
    const int status = look.run();
    if (!write_all(STDOUT_FILENO, look.text())) {
        if (errno != EPIPE)
            throw std::system_error(errno, std::generic_category(), "stdout");
        return exit_by_signal(SIGPIPE);
    }
    return status;
}

} // namespace taskwire::tools::topology

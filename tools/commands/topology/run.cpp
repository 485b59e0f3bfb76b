#include <commands/topology/run.hpp>

#include <commands/topology/audit.hpp>
#include <commands/topology/options.hpp>

#include <csignal>
#include <cstdio>

namespace taskwire::tools::topology {

int run(const invocation& call) {
    topology_options options;
    if (const auto text = parse_topology_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    admin::session session(call, options.shared);
    audit look(session, options);
    const int status = session.run(look.work());
    return admin::print(look.text()) ? status : exit_by_signal(SIGPIPE);
}

} // namespace taskwire::tools::topology

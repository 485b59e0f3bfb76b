#pragma once

#include <sys/types.h>

#include <optional>
#include <vector>

namespace taskwire::tools {

/// The processes of a session that still run. A zombie does not.
std::vector<pid_t> members_of(pid_t session);

/// The child processes of one thread. Nothing if it has ended, or if the kernel does not list them.
std::optional<std::vector<pid_t>> children_of(pid_t thread);

/// Sends a signal to all process groups of a session: a shell with job control and `timeout` make
/// groups of their own. Returns false if one of them belongs to another user and got nothing.
bool signal_session(pid_t session, int signal);

} // namespace taskwire::tools

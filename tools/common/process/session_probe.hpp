#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

/// What /proc shows of the processes of a session.
namespace taskwire::tools {

/// A process that is blocked in reading a pipe.
struct pipe_reader {
    std::string name;
    bool is_leader = false; // the process is the session leader
    /// True if all other threads of the session leader and its descendants, in whatever session,
    /// wait without a timeout for a process, a pipe or a lock. Orphaned processes are not examined.
    bool is_deadlocked = false;
};

/// Finds a process of the session that is blocked in reading the pipe, of which `pipe` is our end.
/// Finds nothing where the system hides a process's system calls, and does not see a process that
/// waits in poll() or epoll_wait().
std::optional<pipe_reader> find_pipe_reader(pid_t session, int pipe);

/// False only if it is certain that no process waits for data in the pipe at this moment.
bool may_await_pipe(pid_t session, int pipe);

/// The resident memory of all processes of the session, in bytes.
std::uint64_t resident_size_of(pid_t session);

} // namespace taskwire::tools

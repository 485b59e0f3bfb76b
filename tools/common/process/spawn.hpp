#pragma once

#include <common/io/unique_fd.hpp>

#include <sys/types.h>

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// A failed system call of ours: errno and the name of the call; error 0 is success.
struct system_failure {
    int error = 0;
    std::string_view call = {};

    explicit operator bool() const { return error != 0; }
};

/// A new process.
struct spawned_process {
    pid_t pid = 0; // also its session, once it has made one
    /// Readable once it has ended; it stays a zombie until it is waited for. Empty if the system
    /// gives none: it forbids that, or has no descriptor left.
    unique_fd pidfd;
    unique_fd exec_error; // holds an int, errno, if the command could not be executed; else EOF
};

/// Starts argv[0], searched for in the PATH of `environment`, in a session of its own: it has no
/// terminal, and an attempt to open one fails at once instead of stopping it. It has `descriptors`
/// as its descriptors 0 to 3 and no others, default signal actions and an empty signal mask. It
/// gets SIGKILL when the calling *thread* ends: call from a thread that lives as long as the
/// program. Like execvp, it runs a script without a #! line by /bin/sh.
/// *Thread safety*: may be called from a program with threads. The calling one waits until the
/// command is executed, so a file system that hangs stops it.
/// *Errors*: errors up to fork are returned, and `out` is unchanged; exec_error reports those of
/// exec, so that they cannot be mistaken for an exit status.
system_failure spawn(const std::vector<std::string>& argv,
                     const std::vector<std::string>& environment,
                     std::array<unique_fd, 4> descriptors, spawned_process& out);

} // namespace taskwire::tools

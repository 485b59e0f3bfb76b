#pragma once

#include <common/io/unique_fd.hpp>

#include <sys/types.h>

#include <array>
#include <atomic>
#include <string>

namespace taskwire::tools {

/// A second process, which notices the end of this one, also by SIGKILL. Then it kills the sessions
/// that this one has left behind, and deletes their files. The kernel alone kills only our own
/// children, not theirs.
/// *Thread safety*: none. Construct it before there are more threads.
/// *Errors*: the constructor throws std::system_error.
class guard {
  public:
    /// The files are those whose path begins with `file_prefix`.
    explicit guard(const std::string& file_prefix);
    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;
    ~guard();

    pid_t pid() const { return pid_; }
    void add(pid_t session) { replace(0, session); }
    void remove(pid_t session) { replace(session, 0); }

  private:
    /// More than a worker has commands. 0 is a free entry.
    using session_table = std::array<std::atomic<pid_t>, 2048>;

    void replace(pid_t old, pid_t with);
    [[noreturn]] void watch(int our_end, const std::string& file_prefix) const;

    session_table* sessions_; // both processes see it
    unique_fd alive_;         // closed when this process ends
    pid_t pid_ = 0;
};

} // namespace taskwire::tools

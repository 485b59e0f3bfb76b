#pragma once

#include <atomic>
#include <csignal>
#include <functional>
#include <memory>
#include <string_view>

#include <taskwire/types.hpp>

/// Helpers that keep the library from disturbing its host process: signal masks, thread
/// cancellation, fork and exit.
namespace taskwire::detail {

/// Blocks signals in this thread, so that a thread started meanwhile leaves them to the program's
/// threads. Faults such as SIGSEGV stay unblocked, for the program's crash handler.
class signals_blocked {
  public:
    signals_blocked();
    signals_blocked(const signals_blocked&) = delete;
    signals_blocked& operator=(const signals_blocked&) = delete;
    ~signals_blocked();

#if !defined(_WIN32)
  private:
    sigset_t before_{};
#endif
};

/// Defers `pthread_cancel` for this thread: unwinding out of a read or write would corrupt the
/// connection. Makes no system call.
class cancellation_deferred {
  public:
    cancellation_deferred();
    cancellation_deferred(const cancellation_deferred&) = delete;
    cancellation_deferred& operator=(const cancellation_deferred&) = delete;
    ~cancellation_deferred();

    /// Unwinds the thread if it was cancelled, unless the program has disabled cancellation.
    void cancellation_point() const;

#if !defined(_WIN32)
  private:
    int before_ = 0;
#endif
};

/// Prints "taskwire: TEXT" as one line. A pipe without a reader causes no SIGPIPE.
void print_to_stderr(std::string_view text);

/// Returns the id of the current process. It is async-signal-safe.
long process_id();

/// Remembers the process that has created it. Unlike `process_id`, checking makes no system call.
class process_mark {
  public:
    /// True in a forked child.
    bool is_inherited() const { return depth_ != fork_depth_; }
    /// Installs the fork handler. `is_inherited` detects only forks after this call.
    static void watch_forks();

  private:
    static unsigned fork_depth_; ///< changes only in a new child, which has one thread
    unsigned depth_ = fork_depth_;
};

/// Throws the error for an empty handle, or for one that was inherited through fork.
[[noreturn]] void throw_unusable_handle(bool is_empty);

/// This process's instance of `T`, which is never destroyed. A forked child gets a new one: the
/// inherited one describes the parent, and its mutex may be locked.
template <class T>
T& per_process() {
    struct instance {
        long owner;
        instance* inherited; ///< keeps it reachable, for leak checkers
        T value{};
    };
    static std::atomic<instance*> current{nullptr};
    auto* found = current.load();
    while (found == nullptr || found->owner != process_id()) {
        std::unique_ptr<instance> fresh{new instance{process_id(), found}};
        if (current.compare_exchange_strong(found, fresh.get()))
            found = fresh.release();
    }
    return found->value;
}

/// Finishes work in `std::exit`, which destroys no local variables. It runs in the exiting thread;
/// other threads and later static destructors may still run. All listeners share the deadline, and
/// postpone it by the time that they wait for confirms.
using exit_listener = std::function<void(time_point& deadline)>;

/// Calls the listener when this process exits, if it still exists then. Not in a forked child.
void notify_at_exit(std::weak_ptr<exit_listener> listener);

} // namespace taskwire::detail

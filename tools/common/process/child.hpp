#pragma once

#include <common/io/unique_fd.hpp>
#include <common/process/command.hpp>

#include <asio/any_io_executor.hpp>

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

class descendants;
class input_pipe;

enum class output_stream { standard_output, standard_error };

/// Takes a child's output in pieces, as it comes.
using output_sink = std::function<void(output_stream, std::string_view)>;

/// What may hold up a child.
enum class child_notice {
    stopped,     // by a signal: it goes on only after another one
    unreachable, // it has become another user, whom we may not send signals
    outlived,    // by processes of its session, which are now terminated
};

/// What a child that is not long-lived has as its stdin.
enum class stdin_source {
    body,
    empty,      // /dev/null
    unreadable, // /dev/null for writing only, so a program that expects the body fails
};

/// The process to run for one task.
struct child_spec {
    std::vector<std::string> argv = {};
    std::vector<std::string> environment = {};     // NAME=value; nothing is inherited
    std::string_view body = {};                    // stdin; copied by start()
    std::string_view metadata = {};                // JSON on descriptor 3; copied by start()
    output_sink sink = {};                         // none: the output is thrown away
    std::function<void(child_notice)> notice = {}; // called once for each
    std::shared_ptr<descendants> family = {};      // it notices stops, and our own death
    std::chrono::milliseconds timeout{0};          // until it is terminated; 0 = never
    std::chrono::milliseconds kill_after{10'000};  // from TERM to KILL
    std::chrono::milliseconds pipe_grace{1000};    // for late output, if others hold the pipe
    /// False: the child has to wait with its output until read_on(). None: never false.
    std::function<bool(output_stream)> may_read = {};
    std::string_view body_end = {}; // follows the body
    /// For a long-lived child: start() opens this pipe as its stdin, instead of a file with a body.
    input_pipe* input = nullptr;
    std::function<void()> on_stdout_end = {}; // even if the child lives on
    std::function<void()> on_exit = {};       // even if its output and its session have not ended
    /// What is left of its session after its exit and its output is terminated. After exit status
    /// 0, it first gets kill_after to finish.
    bool ends_session = false;
    stdin_source source = stdin_source::body;
    /// If not null, start() stores a duplicate of stdin there, which shows how far it was read.
    unique_fd* input_copy = nullptr;
};

enum class ending {
    exited,            // by itself, with exit_code
    signaled,          // by the signal `signal`
    timed_out,         // terminated by us after `timeout`; see exit_code or signal for its end
    could_not_execute, // `error` from exec: see is_program_missing()
    could_not_start,   // `error` from `failed_call`, before exec: a resource is missing
};

struct child_result {
    ending how = ending::exited;
    int exit_code = 0;
    int signal = 0; // 0 = it exited
    int error = 0;
    std::string failed_call = {};
    std::string interpreter = {};         // of the command, if that is what exec could not find
    std::chrono::milliseconds timeout{0}; // if it has timed out
    std::chrono::milliseconds wall_time{0};
    std::string stderr_tail = {};      // the last 4 KiB
    std::string stderr_last_line = {}; // see error_line()
    bool output_abandoned = false;     // a descendant still held the pipes after pipe_grace
};

/// Why the command could not be executed.
std::string explain_exec(const child_result& result);

/// One child process.
/// It has stdin on a sealed memory file or a pipe, metadata on descriptor 3, stdout and stderr on
/// pipes to us, and a session of its own, without a terminal. It gets SIGKILL when the thread that
/// called start() ends: call start() from a thread that lives as long as the program. The done
/// handler is called once the child has exited and its output has ended. Descendants may live on,
/// unless we terminated the child: then its whole session gets KILL. *Lifetimes*: the object may be
/// destroyed at any time, also by the sink and by the done handler. That sends KILL to the session
/// and returns at once; no handler is called any more. The executor collects the process later; if
/// it has stopped, the process stays a zombie until the program ends. *Thread safety*: none; the
/// executor must be a strand or belong to one thread, and all calls must come from it. SIGCHLD must
/// not be ignored (start() ensures that); nobody else may wait for the child. *Errors*: the done
/// handler gets all of them.
class child {
  public:
    using done_handler = std::function<void(const child_result&)>;

    /// Never calls `done` before it returns.
    static child start(const asio::any_io_executor& executor, child_spec spec, done_handler done);

    child() = default;
    child(child&&) noexcept = default;
    child& operator=(child&& other) noexcept;
    ~child();

    /// True until the done handler is called.
    bool running() const;

    /// 0 if it could not be started.
    pid_t pid() const;

    /// Only sends a signal to the session.
    void send(int signal) const;

    /// Asks may_read again.
    void read_on();

    /// Passes all that the child has written to that stream to the sink, whatever may_read says.
    void drain(output_stream which);

    /// Sends TERM to the session, and KILL after kill_after.
    void terminate();

  private:
    class process;
    explicit child(std::shared_ptr<process> running) : process_(std::move(running)) {}
    void abandon() noexcept;

    std::shared_ptr<process> process_;
};

} // namespace taskwire::tools

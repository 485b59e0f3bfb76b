#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <variant>

namespace taskwire::tools::scheduling {

struct child_limits {
    std::chrono::milliseconds timeout{0};       // from reading a request to its answer; 0: none
    std::chrono::milliseconds start_timeout{0}; // until a request is read; 0: none
    std::chrono::milliseconds exit_timeout{0};  // from closing the child's stdin to SIGTERM
    std::optional<std::uint64_t> task_count_max = {};
    /// For this long after a child has started, `timeout` does not run unless the child has
    /// answered before. A relay such as ssh reads the request before the handler behind it has
    /// started.
    std::chrono::milliseconds start_allowance{0};
};

/// What has become of a request on the child's stdin.
enum class request_state {
    unread,
    read,    // at least in part
    refused, // the child has closed its stdin
};

/// Why a child has ended without answering.
enum class child_fault {
    exited,
    closed_input,
    closed_output,
    malformed_answer,
    timed_out,
    start_timed_out,
    aborted, // the scheduler has terminated the run
};

/// What the supervisor asks its driver to do. "Result:" names the supervisor function that the
/// driver calls with the action's result.
namespace child_action {

/// Result: on_exit, even if the child cannot be started.
struct spawn {};
/// Send the run's request, with a new ticket. Result: on_answer.
struct send_request {};
/// Result: on_request_checked.
struct check_request {};
/// Find out whether the child waits for input, and for nothing else. Result: on_deadlock_checked.
struct check_deadlock {};
struct close_input {
    bool breaks_deadlock = false;
};
struct terminate {
    child_fault fault = child_fault::exited; // `exited`: the child ignored the end of its stdin
};
/// The run has ended, with the child's answer unless there is a fault.
struct end_run {
    std::optional<child_fault> fault = {};
    std::chrono::milliseconds wall_time{0};
};
/// A child has ended before it read a request. This does not count against any task.
struct fail_start {
    child_fault fault = child_fault::exited;
    bool ends_run = false;
    /// Empty if the worker must give up.
    std::optional<std::chrono::milliseconds> restart_in = {};
};

} // namespace child_action

using any_child_action =
    std::variant<child_action::spawn, child_action::send_request, child_action::check_request,
                 child_action::check_deadlock, child_action::close_input, child_action::terminate,
                 child_action::end_run, child_action::fail_start>;

/// Decides when the long-lived child of one slot starts and ends, and whether its end counts
/// against a task. A slot has at most one child, so a replacement waits for the old child to exit.
/// The supervisor has no I/O and no clock, and is driven in the same way as the scheduler.
/// *Thread safety*: none.
class child_supervisor {
  public:
    /// The worker gives up after this many consecutive failed starts. The first limit applies if
    /// the command has never worked, and is reached in seconds. The second limit applies otherwise,
    /// and is reached only after minutes, because a service that the command needs may come back.
    static constexpr unsigned first_start_count_max = 4;
    static constexpr unsigned later_start_count_max = 15;
    /// An idle child that has lived this long counts as successfully started.
    static constexpr std::chrono::minutes start_time_max{1};
    /// A child that has closed its stdin or stdout is probably exiting. The child gets this long to
    /// exit, because its exit status makes a better error message than the closed pipe.
    static constexpr std::chrono::seconds exit_grace{1};

    explicit child_supervisor(const child_limits& limits) : limits_(limits) {}

    // --- output
    std::optional<any_child_action> next_action();
    /// `never` if no timer is set. An early call of on_deadline() does no harm.
    time_point deadline() const;

    // --- commands
    /// Keeps a child ready from now on.
    void open(time_point now);
    /// From now on a child is started only for a run.
    void drain(time_point now);
    /// Replaces the child as soon as it has no run.
    void recycle(time_point now);
    /// Ends the child for good, by closing its stdin or, if `is_hurried`, by terminating it at
    /// once. No run may be in progress.
    void close(bool is_hurried, time_point now);
    /// Starts a run, which ends with exactly one end_run or fail_start action.
    void start_run(time_point now);
    void abort_run(time_point now);

    // --- inputs
    void on_answer(bool is_well_formed, time_point now);
    void on_request_checked(request_state request, time_point now);
    void on_deadlock_checked(bool is_deadlocked, time_point now);
    void on_output_closed(time_point now);
    /// The child has exited, so its timeouts no longer apply. on_exit follows when its output and
    /// its other processes have ended.
    void on_exiting(time_point now);
    /// `is_success` is true for exit status 0.
    void on_exit(bool has_read_request, bool is_success, time_point now);
    void on_deadline(time_point now);

    bool has_child() const { return child_.has_value(); }
    bool has_answered() const { return child_ && child_->answer_count > 0; }
    /// True from a failed start until a new child reads a request, or lives much longer than the
    /// child that failed.
    bool is_failing_to_start(time_point now) const;

  private:
    struct child_state {
        time_point started_at;
        std::uint64_t answer_count = 0;
        bool is_worn = false; // the child gets no further request
        bool is_input_closed = false;
        bool is_terminated = false;
        bool is_exiting = false;
        time_point terminate_at = never;
        child_fault fault = child_fault::exited; // the reason for terminating the child
    };
    enum class run_stage { queued, sent, read };
    struct run_state {
        run_stage stage = run_stage::queued;
        time_point unread_at = {}; // when the child was last seen not to have read the request
        time_point timeout_at = never;
        time_point check_at = never;
        backoff check_pause{std::chrono::milliseconds{10}, std::chrono::milliseconds{100}};
        bool seems_deadlocked = false;
    };

    void update(time_point now);
    void retire(child_state& child, time_point now);
    void expect_exit(child_state& child, child_fault fault, time_point now);
    void terminate(child_state& child, child_fault fault);
    void end_run(std::optional<child_fault> fault, time_point now);
    void fail_start(child_fault fault, time_point started_at, time_point now);
    void on_started_well();

    child_limits limits_;
    std::deque<any_child_action> actions_;
    std::optional<child_state> child_;
    std::optional<run_state> run_;
    bool keeps_child_ = false;
    bool is_draining_ = false;
    bool has_worked_ = false;
    unsigned failed_start_count_ = 0;
    /// How long the last child lived, if its start failed.
    std::optional<time_point::duration> failed_lifetime_;
    time_point restart_at_ = {};
    backoff restart_pause_{std::chrono::seconds{1}, std::chrono::seconds{30}};
};

} // namespace taskwire::tools::scheduling

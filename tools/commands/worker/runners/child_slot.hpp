#pragma once

#include <commands/worker/runners/output_capture.hpp>
#include <commands/worker/runners/runner.hpp>
#include <commands/worker/runners/task_output.hpp>
#include <commands/worker/scheduler/child_supervisor.hpp>
#include <common/io/alarm_clock.hpp>
#include <common/process/answer_scanner.hpp>
#include <common/process/child.hpp>
#include <common/process/command_clock.hpp>
#include <common/process/input_pipe.hpp>
#include <common/process/output_tail.hpp>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>

namespace taskwire::tools::worker {

/// One slot of --stay-open: it connects a child_supervisor to a process, and decides nothing.
/// *Lifetimes*: it must outlive the run of the event loop; references are borrowed.
/// *Thread safety*: none; everything on the strand.
class child_slot {
  public:
    /// What the slots of a worker have in common.
    struct shared_state {
        const runner_context& context;
        command_streams streams;
        std::mt19937_64 random;
        std::function<void()> on_child_exit = {};
    };

    child_slot(shared_state& shared, std::size_t number);
    child_slot(const child_slot&) = delete;
    child_slot& operator=(const child_slot&) = delete;
    ~child_slot() = default;

    /// Calls a function of the supervisor with the present time, and executes the actions.
    template <class... Parameters, class... Arguments>
    void call(void (scheduling::child_supervisor::*input)(Parameters...), Arguments... arguments) {
        (supervisor_.*input)(arguments..., clock::now());
        execute_actions();
    }
    void start(const held_delivery& task);
    void terminate();
    void kill() const { child_.send(SIGKILL); }
    std::string_view recent_stderr() const {
        return run_ && run_->is_sent ? stderr_tail_.view() : "";
    }
    bool has_child() const { return supervisor_.has_child(); }
    bool is_failing_to_start() const { return supervisor_.is_failing_to_start(clock::now()); }
    /// Stops the timer, which would otherwise keep the event loop running.
    void stop_timers() { alarm_.stop(); }

  private:
    using clock = command_clock;

    /// The state of a run, from start() until the run's end is reported.
    struct run_state {
        std::shared_ptr<const delivery> task;
        run_label label;
        std::optional<output_capture> captured = {}; // stdout, for --reply or --then
        bool is_terminated = false;
        std::optional<child_answer> answer = {};
        std::string diagnosis = {}; // set if the child waits for input without answering
        unsigned reading_count = 0; // consecutive checks that found the child reading stdin
        /// The run's output while it is still being written, after the child has finished the run.
        std::shared_ptr<task_output> last_output = {};
        /// True once the request is sent. From then on, the child's output belongs to this run.
        bool is_sent = false;
    };

    void execute_actions();
    void execute(scheduling::child_action::spawn);
    void execute(scheduling::child_action::send_request);
    void execute(scheduling::child_action::check_request);
    void execute(scheduling::child_action::check_deadlock);
    void execute(scheduling::child_action::close_input request);
    void execute(scheduling::child_action::terminate request);
    void execute(const scheduling::child_action::end_run& request);
    void execute(const scheduling::child_action::fail_start& request);

    child_spec make_spec();
    bool is_still_starting();
    bool is_request_read() { return run_ && run_->is_sent && input_.is_request_read(); }
    void on_stdout(const answer_scanner::result& scanned);
    void on_child_end(const child_result& result);
    bool is_too_large();
    void report_end(const scheduling::run_result& result);

    // what the child prints
    run_label label() const;
    task_output& output();
    bool may_read(output_stream stream);
    void end_output();

    shared_state& shared_;
    const runner_context& context_;
    std::size_t number_;
    scheduling::child_supervisor supervisor_;
    basic_alarm_clock<command_timer> alarm_;
    input_pipe input_;
    child child_;
    child_result child_end_; // how the last child ended
    answer_scanner scanner_;
    std::optional<run_state> run_;
    std::uint64_t run_count_ = 0;
    std::shared_ptr<task_output> output_; // created on demand, because most runs print nothing
    output_tail stderr_tail_;             // the child's stderr since the last request
    std::string request_;                 // reused to avoid allocations
    clock::time_point spawned_at_ = {};
    clock::time_point size_check_at_ = {};
    bool is_stdout_paused_ = false;
    bool is_executing_ = false;
};

} // namespace taskwire::tools::worker

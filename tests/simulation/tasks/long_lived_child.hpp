#pragma once

#include <cstdint>
#include <functional>

#include <commands/worker/scheduler/child_supervisor.hpp>
#include <commands/worker/scheduler/run_result.hpp>

#include <simulation/tasks/line.hpp>

namespace taskwire::simulation::tasks {

/// One slot of --stay-open: the real supervisor with a model of its child, which loads for a while,
/// may die before it reads, and may exit between tasks or ignore the end of its stdin.
class long_lived_child {
  public:
    struct handlers {
        /// The child has read its request; finish() follows, unless the run is aborted.
        std::function<void()> on_read;
        std::function<void(const tools::scheduling::run_result&, bool was_read)> on_ended;
    };

    /// The child crashes at `crash_percent` of its starts, but never so often in a row that the
    /// worker gives up.
    long_lived_child(dice& roll, process& self, unsigned crash_percent, handlers callbacks);

    void start_run();
    void abort_run();
    /// The child answers its request. If the result is a failure, the child may die instead.
    void finish(const tools::scheduling::run_result& result);
    void die(const tools::scheduling::run_result& result);
    void drain();

  private:
    void execute_actions();
    void execute(tools::scheduling::child_action::spawn);
    void execute(tools::scheduling::child_action::send_request);
    void execute(tools::scheduling::child_action::check_request);
    void execute(tools::scheduling::child_action::check_deadlock);
    void execute(tools::scheduling::child_action::close_input);
    void execute(tools::scheduling::child_action::terminate);
    void execute(const tools::scheduling::child_action::end_run& request);
    void execute(const tools::scheduling::child_action::fail_start& request);
    /// The event is dropped if the current child has exited by then.
    void after_random_delay(duration delay_max, const std::function<void()>& event);
    void read();
    void exit();

    dice& roll_;
    process& self_;
    unsigned crash_percent_;
    handlers callbacks_;
    tools::scheduling::child_supervisor supervisor_;
    tools::scheduling::run_result result_;
    time_point armed_for_ = never;
    std::uint64_t exit_count_ = 0;
    unsigned crash_count_ = 0; ///< since a child has last read a request
    bool is_alive_ = false;
    bool is_reading_ = false; ///< the child has loaded, and is not about to exit
    bool is_input_closed_ = false;
    bool has_run_ = false;
    bool has_request_ = false;
    bool has_read_ = false;
    bool is_aborted_ = false;
    bool is_busy_ = false;
};

} // namespace taskwire::simulation::tasks

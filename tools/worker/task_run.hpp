#pragma once

#include <console/reporter.hpp>
#include <console/terminal.hpp>
#include <scheduler/order.hpp>
#include <process/body_file.hpp>
#include <process/child.hpp>
#include <worker/command_output.hpp>
#include <worker/hand.hpp>
#include <worker/options.hpp>
#include <worker/stderr_log.hpp>
#include <worker/stop_watchdog.hpp>
#include <worker/task_info.hpp>

#include <taskwire/message.hpp>

#include <csignal>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::worker {

/// What all task runs of a worker share.
struct run_tools {
    const worker_options& options;
    reporter& say;
    output& out;
    command_output& printed;
    const std::shared_ptr<descendants>& family;
    stop_watchdog& watchdog;
    std::function<void(const scheduling::task_event&)> on_event;
    terminal out_screen;
    terminal err_screen;
};

/// True if the command of a batch can tell this task's body from the next.
bool fits_batch(const delivery& task, char terminator);

/// One run of a command, for a task or a batch, until its output is written.
/// *Lifetimes*: whoever calls it holds it meanwhile; `on_end` must drop it. The tools are borrowed.
/// *Thread safety*: none; everything on one strand.
class task_run : public std::enable_shared_from_this<task_run> {
  public:
    using end_function = std::function<void(scheduling::run_result)>;

    task_run(const strand& executor, const run_tools& tools, end_function on_end)
        : strand_(executor), tools_(tools), on_end_(std::move(on_end)) {}
    task_run(const task_run&) = delete;
    task_run& operator=(const task_run&) = delete;
    ~task_run() = default;

    void start(const scheduling::order::run& what, hand& tasks);
    /// `on_end` follows when the command has exited, whether or not its output can be written.
    void terminate();
    /// Kills the command at once, and reports nothing.
    void kill() const { child_.send(SIGKILL); }

  private:
    std::vector<std::string> variables_for(std::string_view metadata);
    void on_child_end(const child_result& result);
    void finish(const scheduling::run_result& how);
    task_info info_of(const taken_task& task, const scheduling::order::run& what) const;
    std::string join_batch(const scheduling::order::run& what, hand& tasks, std::string& metadata) const;
    void open_output(child_spec& spec);
    output_shape shape_for(const terminal& screen, std::size_t held_max) const;
    void tell(scheduling::task_event::kind what, const task_info& about, std::string text = {}) const;

    strand strand_;
    const run_tools& tools_;
    std::size_t queue_ = 0;
    task_info info_;                     // of the first task
    std::shared_ptr<stderr_log> logged_; // with --log-format json
    end_function on_end_;
    body_file metadata_file_;
    body_file file_; // if an argument names it
    std::shared_ptr<command_output::part> printed_;
    child child_;
    bool is_terminated_ = false;
};

} // namespace taskwire::tools::worker

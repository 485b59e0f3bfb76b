#pragma once

#include <commands/worker/runners/output_capture.hpp>
#include <commands/worker/runners/runner.hpp>
#include <commands/worker/runners/task_output.hpp>
#include <commands/worker/task.hpp>
#include <common/io/unique_fd.hpp>
#include <common/process/body_file.hpp>
#include <common/process/child.hpp>
#include <common/process/output_tail.hpp>

#include <taskwire/message.hpp>

#include <csignal>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::worker {

/// One run of a command, for a task or a batch, until its output is written.
/// *Lifetimes*: `on_end` must release the owner's shared_ptr, and can be called from within a
/// member function. So a caller must hold its own shared_ptr for the duration of each call.
/// References are borrowed.
/// *Thread safety*: none; everything on one strand.
class command_run : public std::enable_shared_from_this<command_run> {
  public:
    using end_function = std::function<void(const scheduling::run_result&)>;

    command_run(const runner_context& context, command_streams& streams, end_function on_end)
        : context_(context), streams_(streams), on_end_(std::move(on_end)) {}
    command_run(const command_run&) = delete;
    command_run& operator=(const command_run&) = delete;
    ~command_run() = default;

    void start(const run_request& request);
    /// `on_end` follows when the command has exited, whether or not its output can be written.
    void terminate();
    /// Kills the command at once, and reports nothing.
    void kill() const { child_.send(SIGKILL); }
    std::string_view recent_stderr() const { return stderr_tail_.view(); }

  private:
    std::optional<scheduling::run_result> make_command(const run_request& request,
                                                       child_spec& spec);
    std::vector<std::string> environment_for(const run_request& request, std::string_view metadata);
    void on_child_end(const child_result& result);
    task_info info_of(const held_delivery& task, const run_request& request) const;
    bool has_left_input() const;
    std::string join_batch(const run_request& request, std::string& metadata) const;
    void open_output(child_spec& spec, const run_label& label);

    const runner_context& context_;
    command_streams& streams_;
    task_info info_; // of the first task
    end_function on_end_;
    body_file metadata_file_;
    body_file file_; // holds the body, if the command uses {file}
    std::unique_ptr<task_output> output_;
    /// A duplicate of the stdin of a batch with several tasks. The duplicate shares the file
    /// offset, and so shows how much the command has read.
    unique_fd batch_input_;
    std::optional<output_capture> captured_; // the command's stdout, for --reply or --then
    output_tail stdout_tail_;
    output_tail stderr_tail_; // with --share-stderr
    child child_;
    /// True if the body ends like a long-lived child's answer. Such a line on stdout may then be a
    /// mere echo of the body.
    bool may_echo_answer_ = false;
    bool is_terminated_ = false;
    bool has_stdout_ended_ = false;
};

} // namespace taskwire::tools::worker

#pragma once

#include <commands/worker/report/stderr_log.hpp>
#include <commands/worker/runners/command_output.hpp>
#include <commands/worker/runners/run_label.hpp>
#include <commands/worker/runners/runner.hpp>
#include <common/console/terminal.hpp>

#include <functional>
#include <memory>
#include <string_view>

namespace taskwire::tools::worker {

/// Where the output of all commands goes.
struct command_streams {
    explicit command_streams(const runner_context& context);

    command_output merged;
    terminal out_screen;
    terminal err_screen;
};

/// What a command prints in one run, on its way to stdout, stderr or the JSON log.
/// *Lifetimes*: references are borrowed.
/// *Thread safety*: none; everything on the strand.
class task_output {
  public:
    /// `resume_reading` is called when may_take() may have become true.
    task_output(const runner_context& context, command_streams& streams, const run_label& label,
                const std::function<void()>& resume_reading);

    bool may_take(output_stream stream);
    void take(output_stream stream, std::string_view bytes);

    /// Marks the end of the output. Calls back, perhaps at once, when stderr is logged and, with
    /// `awaits_stdout`, when stdout is written. The callback may destroy this object.
    void end(bool awaits_stdout, std::function<void()> on_ended);
    /// From now on the command does not wait for the reader of the log. Cancels an end() that is
    /// still waiting for that reader.
    void stop_waiting();

  private:
    std::shared_ptr<command_output::part> printed_;
    std::shared_ptr<stderr_log> logged_; // with --log-format json
};

} // namespace taskwire::tools::worker

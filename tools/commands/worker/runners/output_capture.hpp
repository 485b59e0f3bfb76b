#pragma once

#include <commands/worker/scheduler/run_result.hpp>
#include <commands/worker/worker_options.hpp>

#include <taskwire/message.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools::worker {

bool wants_reply(const worker_options& options, const delivery& task);

/// Keeps the stdout of one run for --reply and --then. It does no I/O.
/// *Lifetimes*: the options are borrowed.
class output_capture {
  public:
    /// False if the task's stdout is printed as usual.
    static bool is_needed(const worker_options& options, const delivery& task);

    explicit output_capture(const worker_options& options) : options_(&options) {}

    /// Returns false once, when the output exceeds --max-output. The run should then be ended.
    bool take(std::string_view bytes);

    /// A background process still has stdout open, so more output could follow.
    void on_left_open() { is_left_open_ = true; }

    /// Adds the output to the run's result, or turns the result into a failure if the output is
    /// unusable.
    scheduling::run_result finish(scheduling::run_result result);

  private:
    const worker_options* options_;
    std::string bytes_;
    bool is_too_large_ = false;
    bool is_left_open_ = false;
};

} // namespace taskwire::tools::worker

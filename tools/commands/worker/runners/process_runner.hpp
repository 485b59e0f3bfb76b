#pragma once

#include <commands/worker/runners/command_run.hpp>
#include <commands/worker/runners/runner.hpp>

#include <cstddef>
#include <map>
#include <memory>

namespace taskwire::tools::worker {

/// The runner that starts a process for each task, or for each batch.
/// *Lifetimes*: it must outlive the run of the event loop.
/// *Thread safety*: none; everything on the strand.
class process_runner {
  public:
    static constexpr runner_traits traits = {};

    explicit process_runner(runner_context context);

    bool fits_batch(const delivery& task) const;
    void start(const run_request& request);
    void terminate(std::size_t slot);
    void kill() const;
    std::string_view recent_stderr(std::size_t slot) const;

  private:
    runner_context context_;
    command_streams streams_;
    std::map<std::size_t, std::shared_ptr<command_run>> runs_; // by slot
};

} // namespace taskwire::tools::worker

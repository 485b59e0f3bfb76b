#pragma once

#include <commands/worker/runners/body_writer.hpp>
#include <commands/worker/runners/runner.hpp>

#include <cstddef>
#include <utility>

namespace taskwire::tools::worker {

/// The runner of --to-stdout. A task is done when its body is written to stdout.
/// *Lifetimes*: it must outlive the run of the event loop.
/// *Thread safety*: none; everything on the strand.
class stdout_runner {
  public:
    /// The worker buffers up to 16 MiB of bodies, like the producer's window. A larger body is
    /// still printed, but no further delivery is taken meanwhile.
    static constexpr runner_traits traits = {.identifies_tasks = false,
                                             .buffer_limit = std::size_t{16} << 20U};

    explicit stdout_runner(runner_context context)
        : context_(std::move(context)),
          writer_(
              context_.out, context_.options.terminator(),
              [this](const auto& slots) { context_.on_ended(slots, {}); },
              context_.options.writes_json) {}

    static bool fits_batch(const delivery& /*task*/) { return false; }
    void start(const run_request& request) {
        writer_.write(request.slot, request.tasks[0]->message);
    }
    void terminate(std::size_t slot) {
        if (writer_.forget(slot))
            context_.on_ended({&slot, 1}, {});
    }
    static void kill() {}
    static std::string_view recent_stderr(std::size_t /*slot*/) { return {}; }

  private:
    runner_context context_;
    body_writer writer_;
};

} // namespace taskwire::tools::worker

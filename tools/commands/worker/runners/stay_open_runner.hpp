#pragma once

#include <commands/worker/runners/child_slot.hpp>
#include <commands/worker/runners/runner.hpp>

#include <asio/signal_set.hpp>

#include <cstddef>
#include <deque>
#include <functional>

namespace taskwire::tools::worker {

/// The runner of --stay-open: it keeps a child for each slot, and sends each child one task at a
/// time.
/// *Lifetimes*: it must outlive the run of the event loop.
/// *Thread safety*: none; everything on the strand.
class stay_open_runner {
  public:
    static constexpr runner_traits traits = {};

    explicit stay_open_runner(runner_context context);

    static bool fits_batch(const delivery& /*task*/) { return false; }
    void start(const run_request& request) { slots_[request.slot].start(*request.tasks.front()); }
    void terminate(std::size_t slot) { slots_[slot].terminate(); }
    void kill() const;
    std::string_view recent_stderr(std::size_t slot) const { return slots_[slot].recent_stderr(); }

    /// Call it when the worker starts to take tasks.
    void open();
    /// Call it when the worker stops taking tasks. The tasks that the worker already holds can
    /// still run.
    void drain();
    /// Ends the children; all runs must have ended. Calls `on_closed` when the children have
    /// exited, which may be at once. With `is_hurried`, the children are terminated instead of
    /// being given time to exit. close() may be called again to terminate children that are still
    /// running.
    void close(bool is_hurried, std::function<void()> on_closed);
    bool is_failing_to_start() const;

  private:
    void await_reload();
    void finish_closing();

    runner_context context_;
    child_slot::shared_state shared_;
    std::deque<child_slot> slots_;
    asio::signal_set reloads_;
    std::function<void()> on_closed_;
    bool is_closing_ = false;
};

} // namespace taskwire::tools::worker

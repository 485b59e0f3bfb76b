#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include <asio/io_context.hpp>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/loop/dispatch_queue.hpp>

namespace taskwire::detail {

/// The thread of a `loop_client`, with the two queues that connect it to the program's loop. The
/// threads share no other lock, so neither waits for the other's work.
///
/// *Lifetimes*: a dial attempt may keep the object after the thread has ended.
/// *Thread safety*: `start` once; all else from any thread.
class client_thread {
  public:
    explicit client_thread(std::function<void()> on_wake) : loop(std::move(on_wake)) {}

    asio::execution_context& get_context() { return io_; }
    const strand& get_strand() const { return strand_; }

    /// The thread holds `owner`, which must own this object, until it has destroyed all handlers.
    void start(std::shared_ptr<void> owner);
    /// Runs a command on the strand. Commands that queue up share one wake-up and one write.
    void post(callback<> command);
    /// Wakes the program's loop from another thread. The client's thread does not need this,
    /// because it wakes the loop after each handler.
    void wake_loop() {
        post([] {});
    }

    /// Runs a command, and waits until it has led to `resume_caller`. Returns the time that this
    /// has taken. It does not wait if it is called on the client's thread, or after `join`.
    duration post_and_wait(callback<> command);
    void resume_caller();

    /// Ends the thread after its present handler.
    void stop() { io_.stop(); }
    /// Waits until the deadline for the thread to end, and then stops it. A thread that still does
    /// not end is detached, because a DNS lookup cannot be interrupted.
    void join(time_point deadline);

    dispatch_queue loop; ///< jobs for the program's thread

  private:
    struct reactor : asio::io_context {
        using io_context::io_context;
        using io_context::shutdown;
    };

    void run();
    void run_commands();
    void forward_exception();

    reactor io_{1};
    strand strand_{asio::any_io_executor{io_.get_executor()}};
    std::vector<callback<>> running_commands_;

    std::mutex mutex_;
    std::vector<callback<>> commands_;
    std::condition_variable ended_;
    bool has_ended_ = false;
    bool has_waiting_caller_ = false;
    std::thread thread_;
};

} // namespace taskwire::detail

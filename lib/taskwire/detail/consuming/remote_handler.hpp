#pragma once

#include <memory>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/loops.hpp>
#include <taskwire/detail/consuming/call_queue.hpp>

namespace taskwire::detail {

struct drain_request;

/// Lets the loops of a `handler_pool` await a handler that is bound to another executor. The loops
/// whose calls have ended resume together, so their acknowledgements share a write.
///
/// *Lifetimes*: the loops are destroyed with the connection's io_context, even while their handlers
/// run. A call then owns its delivery, and touches nothing of that io_context again.
/// *Thread safety*: only on the strand.
class remote_handler : public std::enable_shared_from_this<remote_handler> {
  public:
    explicit remote_handler(completion_queue& home)
        : home_(home), lifetime_(home.get_strand(), never) {}

    /// The loops have the numbers below `loop_count`.
    void open(const any_handler& handler, std::size_t loop_count);
    /// The last loop has ended, so the handler's executor may run out of work.
    void close();

    /// False if the call was withdrawn.
    /// *Errors*: throws what the handler has thrown.
    asio::awaitable<bool> call(std::size_t loop, std::vector<delivery>& batch, response& answer);
    /// Ends the loop's call if it still waits for a thread.
    void withdraw(std::size_t loop) { calls_->withdraw(loop); }
    /// Cancels the loop's call if it is a running coroutine.
    void cancel(std::size_t loop) { calls_->cancel(loop); }
    /// True if a running handler itself has requested this drain.
    bool is_source_of(const drain_request& request) const;

  private:
    friend class loops<remote_handler>;

    void resume_loops();
    void abandon();

    completion_queue& home_;
    /// Never expires. If the io_context destroys its wait, the waiting loops are abandoned.
    asio::steady_timer lifetime_;
    loops<remote_handler> guard_;
    std::shared_ptr<call_queue> calls_;
    std::shared_ptr<executor_work> work_;
    std::vector<callback<>> waiting_loops_; ///< by number
    std::vector<std::size_t> ended_;
};

} // namespace taskwire::detail

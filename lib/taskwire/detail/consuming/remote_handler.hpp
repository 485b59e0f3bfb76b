#pragma once

#include <memory>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/loops.hpp>
#include <taskwire/detail/consuming/call_queue.hpp>
#include <taskwire/detail/consuming/lookahead.hpp>

namespace taskwire::detail {

/// Lets the loops of a `handler_pool` await a handler that is bound to another executor. The loops
/// whose calls have ended resume together, so their acknowledgements share a write.
///
/// *Lifetimes*: the loops are destroyed with the connection's io_context, even while their handlers
/// run. A call then owns its delivery, and touches nothing of that io_context again.
/// *Thread safety*: only on the strand.
class remote_handler : public std::enable_shared_from_this<remote_handler> {
  public:
    /// The consumer must outlive `close`.
    explicit remote_handler(consumer_core& consumer)
        : consumer_(consumer), home_(consumer.queue()), lifetime_(home_.get_strand(), never) {}

    /// The loops have the numbers below `loop_count`.
    void open(const any_handler& handler, std::size_t loop_count);
    /// Lets the threads take further deliveries themselves. `failed` must outlive `close`.
    void look_ahead(failed_deliveries& failed, lookahead::start_rule may_start);
    /// See `lookahead`.
    void recall();
    void flush();
    /// The last loop has ended, so the handler's executor may run out of work.
    void close();

    /// Returns the call when it has ended or was withdrawn.
    asio::awaitable<call_queue::call> call(std::size_t loop, std::vector<delivery> batch);
    /// Ends the calls that still wait for a thread, unless they may start.
    void withdraw_unless(const std::function<bool(delivery_id)>& may_start) {
        calls_->withdraw_unless(may_start);
    }
    /// Cancels the loop's call if it is a running coroutine.
    void cancel(std::size_t loop) { calls_->cancel(loop); }
    /// True if a running handler itself has requested this drain.
    bool is_source_of(const drain_request& request) const;

  private:
    friend class loops<remote_handler>;

    void start_calls();
    void top_up();
    void on_calls_ended();
    void resume_loops(const std::vector<std::size_t>& numbers);
    void abandon();

    consumer_core& consumer_;
    completion_queue& home_;
    /// Never expires. If the io_context destroys its wait, the waiting loops are abandoned.
    asio::steady_timer lifetime_;
    loops<remote_handler> guard_;
    std::shared_ptr<call_queue> calls_;
    std::shared_ptr<executor_work> work_;
    std::vector<callback<>> waiting_loops_; ///< by number
    std::size_t call_count_ = 0;            ///< of the loops that wait
    bool is_start_due_ = false;
    std::vector<std::size_t> ended_;
    std::vector<delivery> finished_;
    std::shared_ptr<lookahead> lookahead_; ///< null if it does not suit the handler
};

} // namespace taskwire::detail

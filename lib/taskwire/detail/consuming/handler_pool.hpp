#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <asio/cancellation_signal.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/handle.hpp>
#include <taskwire/detail/consuming/any_handler.hpp>
#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/consuming/failed_deliveries.hpp>
#include <taskwire/detail/consuming/remote_handler.hpp>
#include <taskwire/detail/consuming/rpc_reply.hpp>

namespace taskwire::detail {

/// Was the consumer cancelled or closed on this side, or its connection?
bool is_orderly(const failure& end, const channel_core& channel);

/// One `consumer::run`: loops that each take a delivery or a batch, call the handler and settle.
///
/// They end when the consumer has ended and nothing is left to take; then the channel is closed.
/// *Lifetimes*: kept alive by its loops; it keeps the consumer open.
/// *Thread safety*: only on the strand.
class handler_pool : public std::enable_shared_from_this<handler_pool> {
  public:
    handler_pool(handle<consumer_core> from, any_handler handler, const run_options& options);

    /// Calls back when no handler runs any more, and the channel is closed.
    void start(operation_id operation, close_callback done);
    /// Calls back at the same time, or at `drain_timeout`; at once if a handler waits for it.
    void drain(const drain_request& request, operation_id operation, close_callback done);
    /// False if the operation is none of these two.
    bool cancel(operation_id operation);
    /// The consumer has ended, or the broker has taken deliveries back.
    void on_consumer_interrupted();
    /// The consumer's channel is about to be closed on this side.
    void on_closing();
    /// Returns the deliveries that wait for a thread to the consumer: see `lookahead`.
    void recall();
    /// The same before a close of any kind. It also acknowledges what the threads have finished.
    void settle_lookahead();

  private:
    struct place {
        place(std::size_t index, const strand& home) : number(index), pause(home) {}
        std::size_t number;
        asio::steady_timer pause;
        asio::cancellation_signal give_up;
        asio::cancellation_slot coroutine; ///< of the loop, and so of a handler on the strand
        bool is_cancellable = false;       ///< it waits for a handler on the strand, or the broker
        bool has_failed = false;           ///< for its last delivery
    };

    // handler_pool.cpp: the loops and their end
    consumer_core& consumer() const { return *from_.core(); }
    asio::awaitable<void> loop(place& mine);
    bool may_start(delivery_id task) const;
    bool is_startable(const delivery& task) const;
    void open_remote_handler();
    void keep_startable(std::vector<delivery>& batch);
    bool returns_unstarted() const;
    void return_unstarted();
    void wake_places();
    void warn(std::string_view what) const;
    void begin_drain();
    void give_up(failure why);
    void on_loop_ended();
    void close_channel();
    void note_end(const failure& why);

    // handler_pool_settling.cpp: what becomes of a delivery
    bool acknowledge(const delivery& task);
    asio::awaitable<void> on_thrown(place& mine, std::vector<delivery>& batch,
                                    std::exception_ptr thrown);
    bool settles_before_reply(const delivery& task) const;
    template <class Settle>
    void reply_and_settle(const delivery& task, response answer, const Settle& settle);
    void reply_to_failed_calls();
    void reply(const delivery& task, response answer);
    asio::awaitable<void> reply_on_side_channel(place& mine, const delivery& task,
                                                response& answer);
    void fail_call(const delivery& task, const failure& refusal);
    void note_closed(const close_reason& why);

    handle<consumer_core> from_;
    close_callback done_; ///< may own the handler's executor, so it is destroyed after that
    any_handler handler_;
    std::shared_ptr<remote_handler> remote_; ///< null if the handler runs on the strand
    run_options options_;
    std::deque<place> places_;
    std::size_t loops_left_ = 0;
    asio::steady_timer drain_timer_;
    bool is_draining_ = false;
    bool is_closed_by_user_ = false;
    failure result_; ///< once set, no handler begins
    operation_id operation_ = 0;
    waiters<> drain_waiters_;

    std::shared_ptr<failed_deliveries> failed_;
    std::size_t accepted_reply_size_ = safe_reply_size; ///< a larger reply takes a side channel
    bool suspects_replies_ = false;                     ///< one may have closed the last channel
};

} // namespace taskwire::detail

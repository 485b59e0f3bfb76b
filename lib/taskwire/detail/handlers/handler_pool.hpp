#pragma once

#include <deque>
#include <memory>

#include <asio/cancellation_signal.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/handle.hpp>
#include <taskwire/detail/handlers/call_queue.hpp>
#include <taskwire/detail/handlers/handler_driver.hpp>

namespace taskwire::detail {

/// One asynchronous `consumer::run`. It calls the handler on the strand or through a `call_queue`,
/// until the consumer has ended and nothing is left to take. Then it closes the channel.
/// *Lifetimes*: kept alive by its waits; it keeps the consumer open.
/// *Thread safety*: only on the strand.
class handler_pool : public std::enable_shared_from_this<handler_pool> {
  public:
    handler_pool(handle<consumer_core> from, any_handler handler, const run_options& options);
    ~handler_pool();

    /// Calls back when no handler runs any more, and the channel is closed.
    void start(operation_id operation, close_callback done);

  private:
    /// A coroutine that calls a handler on the strand.
    struct loop_state {
        asio::cancellation_signal give_up;
        asio::cancellation_slot coroutine;
        bool is_calling = false;
    };

    // handler_pool.cpp: calls
    consumer_core& consumer() const { return *from_.core(); }
    void open();
    asio::awaitable<void> loop(loop_state& state);
    void finish_call(call_result& result);
    void on_report();
    void update_soon();
    void update();
    void finish_calls(call_report report);
    void dispatch_remote_calls();
    void recall_lookahead();
    void recall();

    // handler_pool_ending.cpp
    void on_event(consumer_event event);
    void drain(const drain_request& request, operation_id operation, close_callback done);
    bool cancel(operation_id operation);
    void begin_drain();
    void give_up_at(time_point deadline);
    void give_up(failure why);
    void close_if_finished();
    void note_end(const failure& why);

    handle<consumer_core> from_;
    close_callback done_; ///< may own the handler's executor, so it must outlive `handler_`
    std::shared_ptr<any_handler> handler_;
    run_options options_;
    std::shared_ptr<handler_driver> driver_;
    std::size_t reply_count_ = 0; ///< on side channels

    std::deque<loop_state> loops_;
    std::size_t loops_left_ = 0;

    std::shared_ptr<call_queue> remote_; ///< null if the handler runs on the strand
    /// Calls and deliveries in `remote_` that have no result yet.
    std::size_t remote_count_ = 0;
    proto::ring<call_report> reports_;
    bool is_update_due_ = false;
    bool awaits_call_ = false;

    /// Expires at the timeout of a drain. Its wait keeps this object alive.
    asio::steady_timer drain_timer_;
    bool is_draining_ = false;
    bool is_finished_ = false;
    bool is_closed_by_user_ = false;
    failure result_; ///< once set, no handler begins
    operation_id operation_ = 0;
    waiters<> drain_waiters_;
};

} // namespace taskwire::detail

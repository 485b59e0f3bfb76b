#pragma once

#include <deque>
#include <memory>
#include <string>

#include <asio/cancellation_signal.hpp>
#include <asio/steady_timer.hpp>

#include <taskwire/detail/any_handler.hpp>
#include <taskwire/detail/consumer_core.hpp>
#include <taskwire/detail/handle.hpp>

namespace taskwire::detail {

/// One `consumer::run`: loops that each take a delivery, call the handler and settle.
///
/// They end when the consumer has ended and nothing is left to take; then the channel is closed.
/// *Lifetimes*: kept alive by its loops; it keeps the consumer open.
/// *Thread safety*: only on the strand.
class handler_pool : public std::enable_shared_from_this<handler_pool> {
  public:
    handler_pool(handle<consumer_core> from, any_handler handler, const run_options& options);

    /// Calls back when no handler runs any more, and the channel is closed.
    void start(operation_id operation, close_callback done);
    /// Calls back at the same time, or at `drain_timeout`.
    void drain(operation_id operation, close_callback done);
    /// False if the operation is none of these two.
    bool cancel(operation_id operation);

  private:
    struct place {
        explicit place(const strand& executor) : pause(executor) {}
        asio::steady_timer pause;
        asio::cancellation_signal give_up;
        bool is_handling = false; ///< on the strand, where it can be cancelled
    };

    consumer_core& consumer() const { return *from_.core(); }
    const char* refusal() const;
    asio::awaitable<void> loop(place& mine);
    asio::awaitable<void> on_thrown(place& mine, const delivery& task, std::string why);
    failure reply(const delivery& task, response answer);
    template <class Method>
    void settle(const delivery& task, const Method& method);
    void warn(std::string_view what) const;
    void begin_drain();
    void give_up(failure why);
    void on_loop_ended();
    void note_end(const failure& why);

    handle<consumer_core> from_;
    any_handler handler_;
    run_options options_;
    std::deque<place> places_;
    std::size_t loops_left_ = 0;
    asio::steady_timer drain_timer_;
    bool is_draining_ = false;
    failure result_; ///< once set, no handler begins
    operation_id operation_ = 0;
    close_callback done_;
    waiters<> drain_waiters_;
};

} // namespace taskwire::detail

#pragma once

#include <exception>
#include <memory>
#include <string>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/handlers/handler_machine.hpp>
#include <taskwire/detail/handlers/replier.hpp>

namespace taskwire::detail {

/// True if this side has cancelled or closed the consumer, or has closed its connection.
bool is_orderly(const failure& end, const channel_core& channel);

/// Why so many handlers cannot run on this consumer; empty if they can.
failure refusal_of_run(const consumer_core& consumer, std::uint16_t count,
                       const std::optional<batch_options>& batching);

/// Describes a handler's exception. Passwords in URLs are masked, because the text is logged,
/// stored in the failed queue, and sent to callers.
handler_failure failure_of_handler(const std::exception_ptr& thrown);

/// Connects a `handler_machine` to a consumer and a clock. All that is left to each of the three
/// APIs is to call the handler.
///
/// *Lifetimes*: the consumer's listener refers to the driver until the driver is destroyed.
/// *Thread safety*: only on the strand.
class handler_driver : public std::enable_shared_from_this<handler_driver> {
  public:
    handler_driver(std::shared_ptr<consumer_core> consumer, const run_options& options,
                   bool is_event_loop = false);
    ~handler_driver();

    consumer_core& consumer() const { return *consumer_; }
    /// Call `advance` after an input.
    handler_machine& machine() { return machine_; }
    replier& replies() { return *replier_; }

    void set_handlers(std::uint16_t count, const std::optional<batch_options>& batching);
    /// From now on, a request that is given up gets an error reply.
    void reply_to_failed_calls() { replies_to_failed_calls_ = true; }

    /// False if no call is due.
    bool take_call(handler_call& call);
    /// Calls back when a call may be due, or when the machine is exhausted.
    void await_call(operation_id operation, close_callback done);
    /// Calls back when the machine has decided about all exceptions.
    void await_decisions(close_callback done);
    void cancel(operation_id operation) { call_waiters_.cancel(operation); }
    /// Reports an exception. If there is no log, it returns the line for stderr.
    std::string on_threw(handler_call call, handler_failure thrown);
    /// `pthread_cancel` has ended the handler's thread.
    void on_abandoned(delivery_span batch);
    /// Frees the handler. Call it after reporting the result of its call.
    void release();
    /// Wakes a waiting handler if a call is due, and sets the timer.
    void advance();
    void on_event(consumer_event event);

    /// The consumer's end, with advice if a delivery that waited for its retry may have timed out.
    failure with_remedy(const failure& end) const;

  private:
    consumer_port make_port();
    failure_facts facts_of(const delivery& message) const;
    void requeue(delivery_id message);
    void give_up(const delivery& message, failure_action action, const std::string& cause,
                 std::uint64_t failure_count);
    void probe_queue_type();
    void arm_timer();

    std::shared_ptr<consumer_core> consumer_;
    run_options options_;
    bool is_event_loop_;
    handler_machine machine_;
    std::shared_ptr<replier> replier_;
    bool replies_to_failed_calls_ = false;
    bool is_advance_due_ = false;
    waiters<> call_waiters_;
    waiters<> decision_waiters_;
    asio::steady_timer timer_;
    time_point timer_deadline_ = never;
};

} // namespace taskwire::detail

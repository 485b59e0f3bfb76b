// The blocking `consumer::run` and `run_batches`.
#include <taskwire/blocking.hpp>

#include <exception>
#include <functional>
#include <system_error>

#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/handlers/handler_observer.hpp>
#include <taskwire/detail/session/channel_core.hpp>

namespace taskwire::blocking {
namespace {

[[noreturn]] void refuse_run(const char* remedy) {
    throw error{detail::failure_with(make_error_code(std::errc::invalid_argument), remedy)};
}

bool is_cancellation(const std::exception_ptr& thrown) try {
    std::rethrow_exception(thrown);
} catch (const std::system_error& fault) {
    return fault.code() == std::errc::operation_canceled;
} catch (...) {
    return false;
}

} // namespace

/// One thread in `run`. The threads of a consumer share a `handler_driver`.
class consumer::runner {
  public:
    runner(consumer source, const erased_handler& handler, const run_options& options,
           const std::stop_token& token)
        : source_(std::move(source)), handler_(handler), limit_(wait_limit::no_limit, token) {
        const detail::blocking_call call{source_.state_};
        if (options.concurrency != 1)
            refuse_run("a blocking run starts no threads; leave run_options::concurrency at 1, and "
                       "call run from each of your threads");
        if (!shared().handlers)
            shared().handlers =
                std::make_shared<detail::handler_driver>(shared().held.core(), options);
        auto demand = driver().machine().demand();
        if (demand.handler_count++ == 0)
            demand.batching = handler.batching;
        if (demand.batching.has_value() != handler.batching.has_value())
            refuse_run("run and run_batches cannot share a consumer; open another consumer");
        if (handler.batching)
            if (const auto refusal =
                    detail::refusal_of_run(core(), demand.handler_count, demand.batching))
                throw error{refusal};
        if (handler.replies)
            driver().reply_to_failed_calls();
        observer_ = {core().queue().records(), core().queue_name()};
        driver().set_handlers(demand.handler_count, demand.batching);
    }
    runner(const runner&) = delete;
    runner& operator=(const runner&) = delete;
    ~runner() {
        if (shared().context->origin.is_inherited())
            return;
        const settling_lock locked{source_};
        if (is_calling_) { // `pthread_cancel`, or sending the reply has thrown
            driver().on_abandoned(call_.batch);
            driver().release();
        }
        const auto demand = driver().machine().demand();
        driver().set_handlers(demand.handler_count - 1, demand.batching);
    }

    void run() {
        while (take_call()) {
            response answer;
            const auto thrown = call_handler(answer);
            if (thrown && limit_.token().stop_requested() && is_cancellation(thrown))
                return on_interrupted();
            if (thrown)
                on_threw(thrown);
            else if (!handler_.replies || !reply_without_confirm(answer))
                on_returned(answer);
            call_.batch.clear();
        }
    }

  private:
    /// Unlike a `blocking_call`, it does not rethrow the exception of a callback, which would leave
    /// a delivery unsettled. The next wait does that.
    struct settling_lock {
        explicit settling_lock(const consumer& source)
            : visit(detail::require_state(source.state_).context->loop) {}

        detail::cancellation_deferred uninterrupted;
        detail::shared_loop::visit visit;
    };

    state& shared() const { return *source_.state_; }
    detail::consumer_core& core() const { return shared().core(); }
    detail::handler_driver& driver() const { return *shared().handlers; }
    bool is_stopped() const { return shared().context->loop.is_stopped(); }

    /// True if this thread should make another call although its token has stopped. A token does
    /// not stop the handler_machine, which other threads and a later `run` still use. As after a
    /// stop of the client, a batch handler gets one last batch. Needs the lock.
    bool continues_after_token() {
        if (shared().ignores_stop())
            return true;
        if (!handler_.batching || std::exchange(has_had_last_batch_, true))
            return false;
        driver().machine().hurry_batch();
        return true;
    }

    /// False after a stop, and when the program has ended the consumer.
    bool take_call() {
        detail::blocking_call call{source_.state_, limit_};
        while (true) {
            if (call.is_stopped() && !continues_after_token())
                return false;
            if (is_stopped())
                driver().machine().stop(/*finishes_ready=*/shared().ignores_stop());
            if (driver().take_call(call_)) {
                call.linger();
                return is_calling_ = true;
            }
            if (is_stopped() || call.is_stopped() || driver().machine().is_exhausted())
                break;
            shared().halves.on_wait();
            call.await(
                driver(), std::bind_front(&detail::handler_driver::await_call, &driver()),
                [](const failure&) {}, /*is_stoppable=*/true);
        }
        if (is_stopped() || call.is_stopped() || shared().was_ended_by_program())
            return false;
        throw error{driver().with_remedy(core().ended())};
    }

    /// `pthread_cancel` unwinds with an exception that has no `exception_ptr`. That exception must
    /// be rethrown.
    std::exception_ptr call_handler(response& answer) const {
        const detail::delivery_span batch{call_.batch};
        try {
            observer_.call(batch, [&] { handler_.call(batch, answer); });
            return nullptr;
        } catch (...) {
            if (auto thrown = std::current_exception())
                return thrown;
            throw;
        }
    }

    /// Needs the lock.
    void end_call() {
        is_calling_ = false;
        driver().release();
    }

    void on_returned(const response& answer) {
        if (handler_.replies)
            reply_with_confirm(answer);
        settling_lock locked{source_};
        if (!core().options().no_ack && !handler_.batching && shared().may_delay_settlement())
            locked.visit.linger();
        driver().machine().on_returned(call_.batch);
        end_call();
    }

    void reply_with_confirm(const response& answer) const {
        const auto outcome =
            source_.reply(call_.batch.front(), answer.body, detail::properties_of(answer));
        if (outcome.confirmed() || outcome.code() == errc::name_refused) // nobody awaits a reply
            return;
        const settling_lock locked{source_};
        detail::log_or_print(core().queue(), log_level::warning,
                             "a reply was not delivered: " + to_string(outcome),
                             "queue " + core().queue_name());
    }

    /// Sends a direct reply without a confirm, which would only show that the broker has not
    /// refused the reply. If the broker does refuse it, the channel closes before the
    /// acknowledgement is processed. The request is then redelivered, and its next reply is sent
    /// with a confirm. Returns false if nothing was sent.
    bool reply_without_confirm(response& answer) {
        const delivery& request = call_.batch.front();
        settling_lock locked{source_};
        if (!detail::is_direct_reply_address(request.properties().reply_to.value_or("")) ||
            request.redelivered() || core().options().no_ack || core().is_stale(request) ||
            driver().replies().needs_side_channel(request, answer))
            return false;
        if (shared().may_delay_settlement())
            locked.visit.linger();
        driver().replies().reply_and_settle(
            request, std::move(answer), [this] { driver().machine().on_returned(call_.batch); });
        end_call();
        return true;
    }

    /// The handler has thrown because the token stopped one of its calls. The message is not at
    /// fault, so this does not count as a failure.
    void on_interrupted() {
        const settling_lock locked{source_};
        driver().machine().on_unstarted(std::move(call_));
        end_call();
    }

    /// Before it settles the delivery, the machine may have to ask the broker whether the queue is
    /// a stream. A stop does not end the wait for that answer, because a close could then overtake
    /// the reject.
    void on_threw(const std::exception_ptr& thrown) {
        std::string unlogged_line;
        {
            const settling_lock locked{source_};
            unlogged_line = driver().on_threw(std::move(call_), detail::failure_of_handler(thrown));
            end_call();
            const detail::shared_loop::wait waiting{shared().context->loop};
            driver().await_decisions(
                [ticket = waiting.get_ticket()](const failure&) { ticket.redeem(); });
            waiting.until(detail::deadline_after(shared().context->call_timeout),
                          /*is_stoppable=*/false);
        }
        if (!unlogged_line.empty())
            detail::print_to_stderr(unlogged_line);
    }

    const consumer source_; ///< a copy, because the caller's handle may be destroyed meanwhile
    const erased_handler& handler_;
    const wait_limit limit_;
    detail::handler_observer observer_;
    detail::handler_call call_;
    bool is_calling_ = false;
    bool has_had_last_batch_ = false;
};

void consumer::run_function(const erased_handler& handler, const run_options& options,
                            const std::stop_token& token) const {
    runner{*this, handler, options, token}.run();
}

} // namespace taskwire::blocking

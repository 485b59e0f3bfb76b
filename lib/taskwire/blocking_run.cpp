// The blocking `consumer::run`.
#include <taskwire/blocking.hpp>

#include <exception>
#include <functional>

#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/consuming/handler_pool.hpp>

namespace taskwire::blocking {

/// One thread in `run`. The threads of a consumer share its `failed_deliveries`, which decides what
/// becomes of a delivery whose handler has thrown.
class consumer::runner {
  public:
    runner(consumer source, const run_options& options) : source_(std::move(source)) {
        const detail::blocking_call call{source_.state_};
        if (options.concurrency != 1)
            throw error{detail::failure_with(make_error_code(std::errc::invalid_argument),
                                             "a blocking run starts no threads; leave "
                                             "run_options::concurrency at 1, and call run from "
                                             "each of your threads")};
        if (!shared().failed)
            shared().failed =
                std::make_shared<detail::failed_deliveries>(shared().held.core(), options);
        count_runners(+1);
    }
    runner(const runner&) = delete;
    runner& operator=(const runner&) = delete;
    ~runner() {
        if (shared().context->origin.is_inherited())
            return;
        const settling_lock locked{source_};
        count_runners(-1);
    }

    void run(const std::function<void(const delivery&)>& handler) {
        while (const auto message = next())
            if (may_start(*message))
                handle(handler, *message);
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
    detail::failed_deliveries& failed() const { return *shared().failed; }

    void count_runners(int change) const {
        auto& count = shared().runner_count;
        count = static_cast<std::uint16_t>(count + change);
        failed().set_concurrency(count);
        core().set_run_by_threads(count != 0);
    }

    /// Empty after a stop, and when the program has ended the consumer.
    std::optional<delivery> next() const {
        try {
            return source_.next();
        } catch (const error& fault) {
            const settling_lock locked{source_};
            const auto& end = core().ended();
            if (!end || fault.code() != end.code) // a callback has thrown it
                throw;
            if (shared().is_closed || detail::is_orderly(end, *core().channel()))
                return std::nullopt;
            throw error{failed().with_remedy(end)};
        }
    }

    /// While a close is in progress, deliveries are still buffered that can no longer be settled.
    bool may_start(const delivery& message) const {
        settling_lock locked{source_};
        locked.visit.linger();
        if (!failed().must_return(message))
            return !core().is_stale(message);
        core().give_back(message);
        return false;
    }

    void handle(const std::function<void(const delivery&)>& handler, const delivery& message) {
        while (const auto thrown = call_handler(handler, message))
            if (!pause_and_decide(message,
                                  settle_failure(message, detail::handler_failure{thrown})))
                return;
        acknowledge(message);
    }

    /// `pthread_cancel` unwinds with an exception that has no `exception_ptr`, and that must go on.
    std::exception_ptr call_handler(const std::function<void(const delivery&)>& handler,
                                    const delivery& message) const {
        try {
            handler(message);
            return nullptr;
        } catch (...) {
            if (auto thrown = std::current_exception())
                return thrown;
            const settling_lock locked{source_};
            failed().abandon_retry(message);
            core().give_back(message);
            throw;
        }
    }

    void acknowledge(const delivery& message) {
        has_failed_ = false;
        settling_lock locked{source_};
        failed().on_success(message, message.redelivered());
        if (core().options().no_ack)
            return;
        if (shared().may_delay_settlement())
            locked.visit.linger();
        const spec::basic::ack method{message.delivery_tag()};
        if (core().settle(message.channel(), method) == settle_result::stale)
            warn(detail::late_handler_warning);
    }

    /// The call may wait to learn from the broker whether the queue is a stream. A stop does not
    /// end that wait, because a close could then overtake the reject.
    detail::next_step settle_failure(const delivery& message, detail::handler_failure thrown) {
        std::string unlogged_line;
        detail::next_step step;
        {
            const settling_lock locked{source_};
            unlogged_line = failed().report(thrown);
            const detail::shared_loop::wait waiting{shared().context->loop};
            failed().settle(message.clone(), std::move(thrown), std::exchange(has_failed_, true), 0,
                            [ticket = waiting.get_ticket(), &step, &failed = failed(),
                             id = message.id()](const failure&, detail::next_step&& next) {
                                if (ticket.redeem())
                                    step = next;
                                else if (next.retries)
                                    failed.abandon_retry(id);
                            });
            waiting.until(detail::deadline_after(shared().context->call_timeout),
                          /*is_stoppable=*/false);
        }
        if (!unlogged_line.empty())
            detail::print_to_stderr(unlogged_line);
        return step;
    }

    /// True if the handler gets the same delivery again. The pause passes on the exception of a
    /// callback, and `pthread_cancel`.
    bool pause_and_decide(const delivery& message, const detail::next_step& step) const {
        try {
            pause_until(step.pause_end);
        } catch (...) {
            const settling_lock locked{source_};
            failed().abandon_retry(message);
            throw;
        }
        if (!step.retries)
            return false;
        const settling_lock locked{source_};
        if (shared().context->loop.is_stopped())
            failed().stop();
        return failed().may_retry(message);
    }

    /// A stop, the consumer's end and a lost connection cut the pause short.
    void pause_until(time_point end) const {
        const auto start = detail::now();
        if (end <= start)
            return;
        detail::blocking_call call{source_.state_,
                                   std::chrono::ceil<std::chrono::milliseconds>(end - start)};
        if (shared().context->loop.is_stopped() || core().has_ended())
            return;
        auto& waiters = failed().interruption_waiters();
        call.await(
            waiters, std::bind_front(&detail::waiters<>::add, &waiters), [](const failure&) {},
            /*is_stoppable=*/true);
    }

    void warn(std::string_view text) const {
        detail::log(core().queue(), log_level::warning, text, "queue " + core().queue_name());
    }

    const consumer source_;   ///< a copy, because the caller's handle may be destroyed meanwhile
    bool has_failed_ = false; ///< the handler threw for this thread's last delivery
};

void consumer::run_function(const std::function<void(const delivery&)>& handler,
                            const run_options& options) const {
    runner{*this, options}.run(handler);
}

} // namespace taskwire::blocking

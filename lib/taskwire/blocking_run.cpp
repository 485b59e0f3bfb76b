// The blocking `consumer::run` and `run_batches`.
#include <taskwire/blocking.hpp>

#include <exception>
#include <functional>
#include <vector>

#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/consuming/handler_observer.hpp>
#include <taskwire/detail/consuming/handler_pool.hpp>
#include <taskwire/detail/consuming/run_setup.hpp>

namespace taskwire::blocking {

/// One thread in `run`. The threads of a consumer share its `failed_deliveries`, which decides what
/// becomes of a delivery whose handler has thrown.
class consumer::runner {
  public:
    using handler_function = std::function<void(const detail::delivery_span&)>;

    runner(consumer source, const std::optional<batch_options>& batching,
           const run_options& options)
        : source_(std::move(source)), batching_(batching) {
        const detail::blocking_call call{source_.state_};
        if (options.concurrency != 1)
            throw error{detail::failure_with(make_error_code(std::errc::invalid_argument),
                                             "a blocking run starts no threads; leave "
                                             "run_options::concurrency at 1, and call run from "
                                             "each of your threads")};
        if (!shared().failed)
            shared().failed =
                std::make_shared<detail::failed_deliveries>(shared().held.core(), options);
        const auto handler_count = static_cast<std::uint16_t>(shared().runner_count + 1);
        if (batching)
            if (const auto refusal = detail::set_up_run(core(), handler_count, batching))
                throw error{refusal};
        observer_ = {core().queue().records(), core().queue_name()};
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

    void run(const handler_function& handler) {
        for (std::vector<delivery> batch; take_next(batch); batch.clear()) {
            keep_startable(batch);
            handle(handler, batch);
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
    detail::failed_deliveries& failed() const { return *shared().failed; }

    void count_runners(int change) const {
        auto& count = shared().runner_count;
        count = static_cast<std::uint16_t>(count + change);
        failed().set_demand(detail::demand_of(count, batching_));
        core().set_run_by_threads(count != 0);
    }

    /// False after a stop, and when the program has ended the consumer.
    bool take_next(std::vector<delivery>& batch) {
        try {
            if (batching_)
                batch = next_batch();
            else if (auto message = source_.next())
                batch.push_back(std::move(*message));
            return !batch.empty();
        } catch (const error& fault) {
            const settling_lock locked{source_};
            const auto& end = core().ended();
            if (!end || fault.code() != end.code) // a callback has thrown it
                throw;
            if (shared().is_closed || detail::is_orderly(end, *core().channel()))
                return false;
            throw error{failed().with_remedy(end)};
        }
    }

    /// Like `consumer::next`, but a stop still hands over one batch of what has arrived.
    std::vector<delivery> next_batch() {
        detail::blocking_call call{source_.state_, std::chrono::milliseconds::max()};
        const bool is_stopped = shared().context->loop.is_stopped();
        if (is_stopped && !shared().ignores_stop())
            return last_batch();
        auto& batches = core().batches();
        failure fault;
        std::vector<delivery> batch;
        const auto take = [&](const failure& outcome, std::vector<delivery>&& collected) {
            fault = outcome;
            batch = std::move(collected);
        };
        if (!call.await(batches, std::bind_front(&detail::batch_collector::next, &batches), take,
                        /*is_stoppable=*/true))
            return last_batch();
        if (fault && !is_stopped)
            throw error{fault};
        return batch;
    }

    std::vector<delivery> last_batch() {
        return std::exchange(has_last_batch_, true) ? std::vector<delivery>{}
                                                    : core().batches().take();
    }

    /// While a close is in progress, deliveries are still buffered that can no longer be settled.
    void keep_startable(std::vector<delivery>& batch) const {
        settling_lock locked{source_};
        locked.visit.linger();
        std::erase_if(batch, [this](const delivery& message) {
            if (!failed().must_return(message))
                return core().is_stale(message);
            failed().give_back(message);
            return true;
        });
    }

    void handle(const handler_function& handler, std::vector<delivery>& batch) {
        while (!batch.empty()) {
            const auto thrown = call_handler(handler, batch);
            if (!thrown)
                return acknowledge(batch);
            pause_and_keep_retries(batch, settle_failure(batch, detail::handler_failure{thrown}));
        }
    }

    /// `pthread_cancel` unwinds with an exception that has no `exception_ptr`, and that must go on.
    std::exception_ptr call_handler(const handler_function& handler,
                                    detail::delivery_span batch) const {
        try {
            observer_.call(batch, [&] { handler(batch); });
            return nullptr;
        } catch (...) {
            if (auto thrown = std::current_exception())
                return thrown;
            const settling_lock locked{source_};
            for (const auto& message : batch) {
                failed().abandon_retry(message);
                core().give_back(message);
            }
            throw;
        }
    }

    void acknowledge(detail::delivery_span batch) {
        has_failed_ = false;
        settling_lock locked{source_};
        if (!core().options().no_ack && !batching_ && shared().may_delay_settlement())
            locked.visit.linger();
        failed().acknowledge(batch);
    }

    /// The call may wait to learn from the broker whether the queue is a stream. A stop does not
    /// end that wait, because a close could then overtake the reject.
    detail::next_step settle_failure(detail::delivery_span batch, detail::handler_failure thrown) {
        std::string unlogged_line;
        detail::next_step step;
        {
            const settling_lock locked{source_};
            unlogged_line = failed().report(thrown, batch.size());
            const detail::shared_loop::wait waiting{shared().context->loop};
            failed().settle(batch, std::move(thrown), std::exchange(has_failed_, true), 0,
                            [ticket = waiting.get_ticket(), &step, &failed = failed(),
                             ids = std::vector<delivery_id>(batch.begin(), batch.end())](
                                const failure&, detail::next_step&& next) {
                                if (ticket.redeem())
                                    step = next;
                                else if (next.retries)
                                    for (const auto message : ids)
                                        failed.abandon_retry(message);
                            });
            waiting.until(detail::deadline_after(shared().context->call_timeout),
                          /*is_stoppable=*/false);
        }
        if (!unlogged_line.empty())
            detail::print_to_stderr(unlogged_line);
        return step;
    }

    /// Leaves those deliveries in `batch` that the handler gets again. The pause passes on the
    /// exception of a callback, and `pthread_cancel`.
    void pause_and_keep_retries(std::vector<delivery>& batch, const detail::next_step& step) const {
        try {
            pause_until(step.pause_end);
        } catch (...) {
            const settling_lock locked{source_};
            for (const auto& message : batch)
                failed().abandon_retry(message);
            throw;
        }
        const settling_lock locked{source_};
        if (step.retries && shared().context->loop.is_stopped())
            failed().stop();
        failed().keep_retries(batch, step);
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

    const consumer source_; ///< a copy, because the caller's handle may be destroyed meanwhile
    const std::optional<batch_options> batching_;
    detail::handler_observer observer_;
    bool has_last_batch_ = false;
    bool has_failed_ = false; ///< this thread's last call of the handler has thrown
};

void consumer::run_function(const runner::handler_function& handler,
                            const std::optional<batch_options>& batching,
                            const run_options& options) const {
    runner{*this, batching, options}.run(handler);
}

} // namespace taskwire::blocking

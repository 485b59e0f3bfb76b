// The blocking `consumer::run` and `run_batches`.
#include <taskwire/blocking.hpp>

#include <exception>
#include <functional>
#include <vector>

#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/consuming/handler_observer.hpp>
#include <taskwire/detail/consuming/handler_pool.hpp>
#include <taskwire/detail/consuming/rpc_reply.hpp>
#include <taskwire/detail/consuming/run_setup.hpp>

namespace taskwire::blocking {
namespace {

/// A redelivered request is settled first, because its last reply may have closed the channel.
void reply_with_error(detail::consumer_core& server, const delivery& request,
                      std::string_view cause, const std::function<void()>& settle) {
    if (request.redelivered())
        settle();
    if (const auto fault =
            detail::publish_reply(*server.channel(), request, detail::error_response(cause)))
        detail::log(server.queue(), log_level::warning, "the error reply cannot be sent",
                    describe(fault));
    if (!request.redelivered())
        settle();
}

} // namespace

/// One thread in `run`. The threads of a consumer share its `failed_deliveries`, which decides what
/// becomes of a delivery whose handler has thrown.
class consumer::runner {
  public:
    runner(consumer source, const erased_handler& handler, const run_options& options)
        : source_(std::move(source)), handler_(handler) {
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
        if (handler.batching)
            if (const auto refusal = detail::set_up_run(core(), handler_count, handler.batching))
                throw error{refusal};
        if (handler.replies)
            failed().set_error_reply(std::bind_front(reply_with_error, std::ref(core())));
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

    void run() {
        for (std::vector<delivery> batch; take_next(batch); batch.clear()) {
            keep_startable(batch);
            handle(batch);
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
        failed().set_demand(detail::demand_of(count, handler_.batching));
        core().set_run_by_threads(count != 0);
    }

    /// False after a stop, and when the program has ended the consumer.
    bool take_next(std::vector<delivery>& batch) {
        try {
            if (handler_.batching)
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

    /// Deliveries behind a failed one are left to the close, which returns all of them in order.
    std::vector<delivery> last_batch() {
        if (std::exchange(has_last_batch_, true) || failed().returned_at() == never)
            return {};
        return core().batches().take();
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

    void handle(std::vector<delivery>& batch) {
        while (!batch.empty()) {
            response answer;
            const auto thrown = call_handler(batch, answer);
            if (!thrown)
                return handler_.replies ? reply(batch.front(), answer) : acknowledge(batch);
            pause_and_keep_retries(batch, settle_failure(batch, detail::handler_failure{thrown}));
        }
    }

    /// `pthread_cancel` unwinds with an exception that has no `exception_ptr`, and that must go on.
    std::exception_ptr call_handler(detail::delivery_span batch, response& answer) const {
        try {
            observer_.call(batch, [&] { handler_.call(batch, answer); });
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
        if (!core().options().no_ack && !handler_.batching && shared().may_delay_settlement())
            locked.visit.linger();
        failed().acknowledge(batch);
    }

    void reply(const delivery& request, const response& answer) {
        has_failed_ = false;
        if (reply_without_confirm(request, answer))
            return;
        const auto outcome = source_.reply(request, answer.body, detail::properties_of(answer));
        if (outcome.confirmed() || outcome.code() == errc::name_refused) // nobody awaits a reply
            return;
        const settling_lock locked{source_};
        detail::log_or_print(core().queue(), log_level::warning,
                             "a reply was not delivered: " + to_string(outcome),
                             "queue " + core().queue_name());
    }

    /// A confirm of a direct reply would only show that the broker has not refused it. If it does
    /// refuse, it closes the channel before the acknowledgement, and the redelivered request gets
    /// a reply with a confirm. Returns false if nothing was sent.
    bool reply_without_confirm(const delivery& request, const response& answer) {
        settling_lock locked{source_};
        failed().on_success(request, request.redelivered());
        if (!detail::is_direct_reply_address(request.properties().reply_to.value_or("")) ||
            request.redelivered() || core().options().no_ack || core().is_stale(request) ||
            answer.body.size() > detail::safe_reply_size ||
            detail::publish_reply(*core().channel(), request, answer))
            return false;
        if (shared().may_delay_settlement())
            locked.visit.linger();
        core().settle(request.channel(), spec::basic::ack{request.delivery_tag()});
        return true;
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
    const erased_handler& handler_;
    detail::handler_observer observer_;
    bool has_last_batch_ = false;
    bool has_failed_ = false; ///< this thread's last call of the handler has thrown
};

void consumer::run_function(const erased_handler& handler, const run_options& options) const {
    runner{*this, handler, options}.run();
}

} // namespace taskwire::blocking

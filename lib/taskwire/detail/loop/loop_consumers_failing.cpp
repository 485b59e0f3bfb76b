// The part of loop_consumers that deals with exceptions from the program's `on_delivery`.
#include <taskwire/detail/loop/loop_consumers.hpp>

namespace taskwire::detail {

/// Runs on the loop's thread. The callback may have handed the delivery on, so nothing is settled.
/// The check waits for the next `dispatch`, because the program may settle in its catch block.
void loop_consumers::call_and_rethrow(entry& consumer, delivery&& message) {
    const auto id = message.id();
    try {
        consumer.program.on_delivery(std::move(message));
    } catch (...) {
        const auto check = std::bind_front(&loop_consumers::report_if_unsettled, this, id,
                                           what_of(std::current_exception()));
        thread_.loop.post([this, check] { thread_.post(check); });
        throw;
    }
}

void loop_consumers::report_if_unsettled(delivery_id message, const std::string& cause) {
    auto* const consumer = holder_of(message);
    if (consumer == nullptr || !consumer->program.on_exception)
        return;
    const auto report_once = std::exchange(consumer->program.on_exception, {});
    report_once(failure_with(
        errc::handler_failed,
        cause + "; its delivery is unsettled; settle it, or set loop_options::on_throw"));
}

/// Runs on the loop's thread. The callback may move the delivery away before it throws, so a retry
/// needs a clone. The commands precede the end of the batch, and so that of `consumer`.
void loop_consumers::call_and_catch(entry& consumer, delivery&& message) {
    try {
        consumer.program.on_delivery(message.clone());
    } catch (...) {
        consumer.retrying.has_thrown = consumer.retrying.is_suspended = true;
        return thread_.post([this, &consumer, message = std::move(message),
                             thrown = handler_failure{std::current_exception()}]() mutable {
            on_thrown(consumer, std::move(message), thrown);
        });
    }
    if (consumer.retrying.has_thrown)
        thread_.post([&consumer, id = message.id(), is_redelivered = message.redelivered()] {
            consumer.failed->on_success(id, is_redelivered);
        });
}

/// The loop serves other consumers too, so only a retry in place makes this one pause.
void loop_consumers::on_thrown(entry& consumer, delivery message, const handler_failure& thrown) {
    if (!consumer.failed->report(thrown).empty())
        consumer.program.on_exception(thrown.to_failure());
    const auto failed = message.clone();
    consumer.failed->settle(
        {&failed, 1}, thrown, false, 0,
        [this, &consumer, message = std::move(message)](const failure&, next_step&& step) mutable {
            if (step.retries)
                pause(consumer, std::move(message), step.pause_end);
            else
                resume(consumer, std::nullopt);
        });
}

void loop_consumers::pause(entry& consumer, delivery message, time_point end) {
    const auto timer = std::make_shared<asio::steady_timer>(
        thread_.get_strand(), consumer.core->is_ending() ? time_point{} : end);
    const auto waiter = next_operation();
    consumer.failed->interruption_waiters().add(waiter,
                                                [timer](const failure&) { timer->cancel(); });
    timer->async_wait(
        [this, &consumer, timer, waiter, message = std::move(message)](std::error_code) mutable {
            consumer.failed->interruption_waiters().cancel(waiter);
            const bool retries = consumer.failed->may_retry(message);
            resume(consumer, retries ? std::optional{std::move(message)} : std::nullopt);
        });
}

void loop_consumers::resume(entry& consumer, std::optional<delivery> retried) {
    thread_.loop.post([this, &consumer, returned_at = consumer.failed->returned_at(),
                       retried = std::move(retried)]() mutable {
        retry_state& state = consumer.retrying;
        state.is_suspended = false;
        state.returned_at = returned_at;
        if (retried)
            state.waiting_jobs.emplace_front(
                [this, &consumer, message = std::move(*retried)]() mutable {
                    call_program(consumer, std::move(message));
                });
        run_waiting_job(consumer);
    });
}

/// Posts a job of the consumer's batch to the loop.
void loop_consumers::run_in_order(entry& consumer, callback<> job) {
    thread_.loop.post([&state = consumer.retrying, job = std::move(job)]() mutable {
        if (state.is_suspended || !state.waiting_jobs.empty())
            state.waiting_jobs.push_back(std::move(job));
        else
            job();
    });
}

/// Runs on the loop's thread, one job at a time, so that the limits of `dispatch` hold. The last
/// job of a batch may end `consumer`.
void loop_consumers::run_waiting_job(entry& consumer) {
    retry_state& state = consumer.retrying;
    if (state.waiting_jobs.empty())
        return;
    auto job = std::move(state.waiting_jobs.front());
    state.waiting_jobs.pop_front();
    const bool has_more = !state.waiting_jobs.empty();
    job();
    if (has_more && !state.is_suspended)
        thread_.loop.post([this, &consumer] { run_waiting_job(consumer); });
}

/// Null unless the delivery is still to be settled.
loop_consumers::entry* loop_consumers::holder_of(delivery_id message) const {
    const auto found = by_epoch_.find(message.channel.epoch);
    if (found == by_epoch_.end())
        return nullptr;
    const auto& core = *found->second->core;
    return core.options().no_ack || core.is_stale(message) ? nullptr : found->second;
}

} // namespace taskwire::detail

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

/// Runs on the loop's thread. Its commands precede the end of the batch, and so that of `consumer`.
void loop_consumers::call_and_catch(entry& consumer, delivery&& message) {
    delivery_attempt attempt{message};
    try {
        consumer.program.on_delivery(std::move(message));
    } catch (...) {
        consumer.has_thrown = true;
        return thread_.post(std::bind_front(&loop_consumers::on_thrown, this, std::ref(consumer),
                                            std::move(attempt), what_of(std::current_exception())));
    }
    if (consumer.has_thrown)
        thread_.post([&consumer, is_redelivered = attempt.is_redelivered] {
            consumer.failed->on_success(is_redelivered);
        });
}

void loop_consumers::on_thrown(const entry& consumer, const delivery_attempt& attempt,
                               const std::string& cause) {
    const auto& core = *consumer.core;
    const auto fault = failure_with(errc::handler_failed, cause);
    if (client_.queue().records().on_log)
        log(client_.queue(), log_level::warning, describe(fault), "queue " + core.queue_name());
    else
        consumer.program.on_exception(fault);
    // The loop serves other consumers too, so it does not pause.
    consumer.failed->settle(attempt, false, [this, number = consumer.number](time_point) {
        if (const auto found = consumers_.find(number); found != consumers_.end())
            remove_if_finished(found->second);
    });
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

// The part of loop_consumers that deals with exceptions from the program's `on_delivery`.
#include <taskwire/detail/loop/loop_consumers.hpp>

namespace taskwire::detail {

/// Runs on the loop's thread. The delivery is not settled, because the callback may have passed it
/// on before throwing. Whether the delivery is still unsettled is checked only in the next
/// `dispatch`, because the program may settle it in its catch block.
void loop_consumers::call_and_rethrow(entry& consumer, delivery&& message) {
    const auto id = message.id();
    try {
        consumer.program.on_delivery(std::move(message));
    } catch (...) {
        if (!std::current_exception())
            throw;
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

/// Runs on the loop's thread. The callback gets a clone, because it may move from the delivery
/// before it throws, and a retry needs the original. The posted commands may refer to `consumer`:
/// they run before the end of the batch, and `consumer` exists at least until then.
void loop_consumers::call_and_catch(entry& consumer, delivery&& message) {
    const auto failure_count = std::exchange(consumer.failure_count, 0);
    try {
        consumer.program.on_delivery(message.clone());
    } catch (...) {
        if (!std::current_exception())
            throw;
        consumer.has_thrown = consumer.has_ever_thrown = true;
        handler_call call{.batch = {}, .failure_count = failure_count};
        call.batch.push_back(std::move(message));
        return thread_.post([&consumer, call = std::move(call),
                             thrown = failure_of_handler(std::current_exception())]() mutable {
            if (!consumer.driver->on_threw(std::move(call), thrown).empty())
                consumer.program.on_exception(failure_with(errc::handler_failed, thrown.cause));
        });
    }
    if (consumer.has_ever_thrown)
        thread_.post([&consumer, message = std::move(message)] {
            consumer.driver->machine().on_returned({&message, 1});
            consumer.driver->advance();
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

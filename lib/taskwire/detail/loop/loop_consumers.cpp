#include <taskwire/detail/loop/loop_consumers.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/epoch_range.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void loop_consumers::add(std::uint64_t number, std::shared_ptr<consumer_core> core,
                         handlers program) {
    auto& consumer = consumers_[number];
    consumer.number = number;
    consumer.core = std::move(core);
    consumer.is_no_ack = consumer.core->options().no_ack;
    consumer.program = std::move(program);
    if (const auto& retries = consumer.program.retries) {
        consumer.driver =
            std::make_shared<handler_driver>(consumer.core, *retries, /*is_event_loop=*/true);
        consumer.driver->set_handlers(1, std::nullopt);
    }
    await_delivery(consumer);
}

consumer_core* loop_consumers::find(std::uint64_t number) const {
    const auto found = consumers_.find(number);
    return found == consumers_.end() ? nullptr : found->second.core.get();
}

consumer_core* loop_consumers::prepare_change(std::uint64_t number) {
    const auto found = consumers_.find(number);
    if (found == consumers_.end())
        return nullptr;
    const entry& consumer = found->second;
    if (consumer.channel == consumer.core->channel())
        consumer.core->set_last_seen_tag(consumer.finished_tag);
    return consumer.core.get();
}

void loop_consumers::wind_down() {
    for (const auto& [number, consumer] : consumers_)
        consumer.core->wind_down();
}

void loop_consumers::prepare_disconnect() {
    for (const auto& [number, consumer] : consumers_)
        if (consumer.channel == consumer.core->channel())
            consumer.core->set_last_seen_tag(consumer.last_seen_tag);
}

void loop_consumers::record_origin(proto::channel_id channel) {
    origins_.insert(connection_number_of(channel.epoch));
}

bool loop_consumers::is_foreign(proto::channel_id channel) const {
    const auto origin = connection_number_of(channel.epoch);
    return origin != 0 && !origins_.contains(origin);
}

void loop_consumers::await_delivery(entry& consumer) {
    consumer.finished_tag = consumer.last_seen_tag.load(std::memory_order_relaxed);
    if (consumer.driver)
        return await_call(consumer);
    consumer.core->next(0, [this, &consumer](const failure& fault, delivery&& first) {
        if (fault)
            return client_.queue().push([this, &consumer, fault] { end(consumer, fault); });
        start_batch(consumer, std::move(first));
    });
}

void loop_consumers::await_call(entry& consumer) {
    auto& driver = *consumer.driver;
    if (handler_call call; driver.take_call(call)) {
        consumer.failure_count = call.failure_count;
        return start_batch(consumer, std::move(call.batch.front()));
    }
    if (driver.machine().is_exhausted())
        return client_.queue().push([this, &consumer] { end(consumer, consumer.core->ended()); });
    consumer.core->set_awaited(!consumer.core->has_ready());
    driver.await_call(0, [this, &consumer](const failure&) {
        consumer.core->set_awaited(false);
        client_.queue().push([this, &consumer] { await_call(consumer); });
    });
}

/// Hands over the first delivery at once, and the rest of the batch when the connection has parsed
/// all that it has read.
void loop_consumers::start_batch(entry& consumer, delivery first) {
    const auto bytes = first.size();
    follow_channel(consumer);
    hand_over(consumer, std::move(first));
    client_.queue().push([this, &consumer, bytes] { complete_batch(consumer, bytes); });
}

void loop_consumers::follow_channel(entry& consumer) {
    if (consumer.channel == consumer.core->channel())
        return;
    if (consumer.channel)
        by_epoch_.erase(consumer.channel->id().epoch);
    consumer.channel = consumer.core->channel();
    consumer.last_seen_tag = consumer.finished_tag = 0;
    by_epoch_[consumer.channel->id().epoch] = &consumer;
}

/// The loop skips a delivery whose channel has closed meanwhile, because the broker has requeued
/// it. The job may refer to `consumer`, which does not change until the loop has finished the
/// batch.
void loop_consumers::hand_over(entry& consumer, delivery message) {
    record_origin(message.channel());
    if (is_stopped_) // the loop will skip it, and the close may still be waiting for copies
        consumer.core->set_last_seen_tag(consumer.last_seen_tag);
    thread_.loop.post([this, &consumer, message = std::move(message)]() mutable {
        call_program(consumer, std::move(message));
    });
}

/// Runs on the loop's thread. Tags do not always ascend: a message that could not be saved is
/// handed over later than its successors.
void loop_consumers::call_program(entry& consumer, delivery&& message) {
    if (is_stopped_ || (!consumer.is_no_ack && consumer.channel->why_ended().get()))
        return;
    if (consumer.has_thrown)
        return consumer.unstarted.push_back(std::move(message));
    if (message.delivery_tag() > consumer.last_seen_tag.load(std::memory_order_relaxed))
        consumer.last_seen_tag.store(message.delivery_tag(), std::memory_order_relaxed);
    const auto give_back = [&consumer, id = message.id(), is_redelivered = message.redelivered()] {
        consumer.core->return_unfinished(id, is_redelivered);
    };
    try {
        consumer.driver ? call_and_catch(consumer, std::move(message))
                        : call_and_rethrow(consumer, std::move(message));
    } catch (...) {
        if (!std::current_exception()) // `pthread_cancel`
            thread_.post(give_back);
        throw;
    }
}

void loop_consumers::complete_batch(entry& consumer, std::size_t bytes) {
    auto& core = *consumer.core;
    const auto count_max = std::min(batch_count_max, core.options().delivery_count_max);
    const auto bytes_max = std::min(batch_bytes_max, core.options().delivery_bytes_max);
    for (std::size_t count = 1; count < count_max && bytes < bytes_max && core.has_ready();
         ++count) {
        auto message = consumer.driver ? consumer.driver->machine().take_ahead() : core.take();
        if (!message)
            break;
        bytes += message->size();
        hand_over(consumer, std::move(*message));
    }
    const auto finish = [this, &consumer] {
        if (const auto& driver = consumer.driver) {
            consumer.has_thrown = false;
            driver->machine().on_unstarted({std::exchange(consumer.unstarted, {})});
            driver->release();
        }
        await_delivery(consumer);
    };
    thread_.loop.post([this, finish] { thread_.post(finish); });
}

void loop_consumers::end(entry& consumer, const failure& reason) {
    consumer.has_ended = true;
    consumer.program.on_end(consumer.driver ? consumer.driver->with_remedy(reason) : reason);
    remove_if_finished(consumer);
}

/// The channel stays open until the program has settled the consumer's last delivery.
void loop_consumers::remove_if_finished(const entry& consumer) {
    if (!consumer.has_ended)
        return;
    if (const auto& channel = consumer.channel) {
        if (!channel->reason() && consumer.core->unsettled_count() != 0)
            return;
        by_epoch_.erase(channel->id().epoch);
    }
    consumer.core->release({});
    consumers_.erase(consumers_.find(consumer.number));
}

} // namespace taskwire::detail

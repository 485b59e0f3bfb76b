#include <taskwire/detail/loop/loop_consumers.hpp>

#include <taskwire/detail/consuming/commit_wait.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/epoch_range.hpp>
#include <taskwire/detail/session/session.hpp>

namespace taskwire::detail {

void loop_consumers::add(std::uint64_t number, std::shared_ptr<consumer_core> core,
                         handlers program) {
    auto& consumer = consumers_[number] = {number, std::move(core), std::move(program)};
    await_delivery(consumer);
}

void loop_consumers::cancel(std::uint64_t number, close_callback done) {
    const auto found = consumers_.find(number);
    if (found == consumers_.end())
        return done({});
    found->second.core->stop(0, std::move(done));
}

void loop_consumers::cancel_dispensable() {
    for (const auto& [number, consumer] : consumers_) {
        auto& core = *consumer.core;
        if (core.options().no_ack ||
            !core.prefetches(proto::pending_settlements::forwarded_max + 1))
            core.stop(0, [](const failure&) {});
    }
}

bool loop_consumers::prepare_disconnect() {
    if (commit_wait_count_ == 0)
        for (const auto& [number, consumer] : consumers_)
            if (needs_commit_wait(*consumer.core))
                close_after_commit(consumer.core);
    return commit_wait_count_ == 0;
}

void loop_consumers::record_origin(proto::channel_id channel) {
    origins_.insert(connection_number_of(channel.epoch));
}

bool loop_consumers::is_foreign(proto::channel_id channel) const {
    const auto origin = connection_number_of(channel.epoch);
    return origin != 0 && !origins_.contains(origin);
}

void loop_consumers::close_after_commit(const std::shared_ptr<consumer_core>& core) {
    ++commit_wait_count_;
    wait_for_commit(core, [this, core](const failure&) {
        core->release({});
        --commit_wait_count_;
        on_committed_();
    });
}

/// Hands over the first delivery at once, and the rest of the batch when the connection has parsed
/// all that it has read.
void loop_consumers::await_delivery(entry& consumer) {
    consumer.core->next(0, [this, &consumer](const failure& fault, delivery&& first) {
        if (fault)
            return client_.queue().push([this, &consumer, fault] { end(consumer, fault); });
        const auto bytes = first.size();
        follow_channel(consumer);
        hand_over(consumer, std::move(first));
        client_.queue().push([this, &consumer, bytes] { complete_batch(consumer, bytes); });
    });
}

void loop_consumers::follow_channel(entry& consumer) {
    if (consumer.channel == consumer.core->channel())
        return;
    if (consumer.channel)
        by_epoch_.erase(consumer.channel->id().epoch);
    consumer.channel = consumer.core->channel();
    by_epoch_[consumer.channel->id().epoch] = &consumer;
}

/// The loop skips a delivery whose channel has closed meanwhile, because the broker has requeued
/// it. The job may refer to `consumer`, which does not change until the loop has finished the
/// batch.
void loop_consumers::hand_over(const entry& consumer, delivery message) {
    record_origin(message.channel());
    thread_.loop.post([&consumer, is_settled = consumer.core->options().no_ack,
                       message = std::move(message)]() mutable {
        if (is_settled || !consumer.channel->why_ended().get())
            consumer.program.on_delivery(std::move(message));
    });
}

void loop_consumers::complete_batch(entry& consumer, std::size_t bytes) {
    auto& core = *consumer.core;
    const auto count_max = std::min(batch_count_max, core.options().delivery_count_max);
    const auto bytes_max = std::min(batch_bytes_max, core.options().delivery_bytes_max);
    for (std::size_t count = 1; count < count_max && bytes < bytes_max && core.has_ready();
         ++count) {
        auto message = core.take();
        bytes += message.size();
        hand_over(consumer, std::move(message));
    }
    thread_.loop.post(
        [this, &consumer] { thread_.post([this, &consumer] { await_delivery(consumer); }); });
}

void loop_consumers::end(entry& consumer, const failure& reason) {
    consumer.has_ended = true;
    consumer.program.on_end(reason);
    remove_if_finished(consumer);
}

/// The channel stays open until the program has settled the consumer's last delivery.
void loop_consumers::remove_if_finished(const entry& consumer) {
    if (!consumer.has_ended)
        return;
    if (const auto& channel = consumer.channel) {
        if (!channel->reason() &&
            channel->owner().machine().unacknowledged_count(channel->id()) != 0)
            return;
        by_epoch_.erase(channel->id().epoch);
    }
    if (needs_commit_wait(*consumer.core))
        close_after_commit(consumer.core);
    else
        consumer.core->release({});
    consumers_.erase(consumers_.find(consumer.number));
}

} // namespace taskwire::detail

// Acknowledgements that share a frame.
#include <taskwire/proto/connection.hpp>

#include <cassert>

namespace taskwire::proto {
namespace {

/// True if an outstanding delivery is a whole prefetch older than this one. It prevents merging,
/// and a few like it would make every acknowledgement wait for its deadline.
bool is_far_ahead(const channel& target, std::uint64_t delivery_tag) {
    const auto prefetch = target.pending.prefetch();
    return prefetch != 0 && delivery_tag - target.unacknowledged.settled_up_to() > prefetch;
}

} // namespace

/// False unless the last queued frame is a marked basic.ack of the same consumer.
TASKWIRE_INLINE bool connection::extend_marked_ack(ack_source source, std::uint64_t delivery_tag) {
    char* const ack_end = output_.marked_end();
    if (ack_end == nullptr || source != marked_ack_)
        return false;
    const spec::basic::ack merged{.delivery_tag = delivery_tag, .multiple = true};
    const auto size = wire::measure(merged).size;
    put_method(ack_end - size - method_frame_overhead, source.channel, merged, size);
    return true;
}

/// `multiple` covers every lower tag that the broker still has. The ledger has the same tags,
/// unless settlements are held back, are delayed or may be rolled back. The broker splits a frame
/// by consumer and by get, so only those of one consumer are merged, and count as one pending
/// settlement.
/// *Source*: RabbitMQ, rabbit_channel.erl, collect_acks and settle_acks.
std::error_code connection::ack_merged(channel_id where, std::uint64_t delivery_tag) {
    channel* const target = find_usable(where);
    if (target == nullptr)
        return errc::stale_delivery;
    const ack_source source{where.number, target->unacknowledged.consumer_if_oldest(delivery_tag)};
    const bool is_mergeable = source.consumer != 0 && !target->must_hold_settlements() &&
                              target->mode != channel_mode::transaction;
    if (is_mergeable && target->delayed.empty() && extend_marked_ack(source, delivery_tag)) {
        target->unacknowledged.settle(delivery_tag);
        return {};
    }
    const auto fault = settle(*target, spec::basic::ack{delivery_tag}, false);
    if (is_mergeable && !fault)
        mark_ack(source);
    return fault;
}

std::error_code connection::ack_delayed(channel_id where, std::uint64_t delivery_tag,
                                        std::chrono::milliseconds delay, time_point now) {
    channel* const target = find_usable(where);
    const auto consumer = target == nullptr ? 0 : target->unacknowledged.consumer_of(delivery_tag);
    if (consumer == 0 || !target->may_delay_acks() || is_far_ahead(*target, delivery_tag))
        return ack_merged(where, delivery_tag);
    if (!note_settlement())
        return errc::connection_closed;
    const bool is_first = target->delayed.empty();
    target->delayed.add(target->unacknowledged, {delivery_tag, consumer},
                        saturating_add(now, delay));
    if (target->delayed.is_due(target->pending.prefetch(), now))
        write_delayed_acks(*target);
    else if (is_first)
        ack_deadlines_.emplace(target->delayed.deadline(), where.number);
    return {};
}

void connection::write_delayed_acks(channel& target) {
    assert(target.accepts_commands() && target.may_delay_acks());
    ack_deadlines_.erase({target.delayed.deadline(), target.id.number});
    target.delayed.release([&](std::uint64_t tag, std::uint32_t consumer) {
        const ack_source source{target.id.number, consumer};
        if (consumer != 0 && extend_marked_ack(source, tag))
            return;
        write_settlement(target, spec::basic::ack{tag});
        if (consumer != 0)
            mark_ack(source);
    });
}

/// For a channel that has ended: the broker requeues their deliveries.
void connection::drop_delayed_acks(channel& target) {
    ack_deadlines_.erase({target.delayed.deadline(), target.id.number});
    target.delayed = {};
}

void connection::release_acks_due_by(time_point deadline) {
    while (!ack_deadlines_.empty() && ack_deadlines_.begin()->first <= deadline)
        write_delayed_acks(*channels_.at(ack_deadlines_.begin()->second));
}

/// The basic.ack that was just queued may be extended.
void connection::mark_ack(ack_source source) {
    output_.mark();
    marked_ack_ = source;
}

} // namespace taskwire::proto

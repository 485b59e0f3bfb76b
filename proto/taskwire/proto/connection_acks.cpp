// Acknowledgements that share a frame.
#include <taskwire/proto/connection.hpp>

#include <cassert>

namespace taskwire::proto {
namespace {

/// A larger group of acknowledgements saves the broker no more work, but leaves it idle for longer.
constexpr std::size_t group_size_max = 128;
/// With a longer round trip, the prefetch limits the rate, and every wait would lower it.
constexpr std::chrono::microseconds round_trip_max{750};

/// How many deliveries a group of delayed acknowledgements covers when it leaves. If the broker
/// limits the rate, that is the whole prefetch, or an equal part of a large one. Otherwise it is
/// half, so that the broker can refill one half while the program works on the other.
std::size_t group_size(std::size_t prefetch, bool is_broker_limit) {
    if (prefetch == 0)
        return group_size_max;
    return prefetch / (is_broker_limit ? (prefetch + group_size_max - 1) / group_size_max : 2);
}

/// False if one frame could not cover this acknowledgement and later ones. That is so if it settles
/// deliveries of several consumers, or if an outstanding delivery is a whole prefetch older. A few
/// such deliveries would make every acknowledgement wait for its deadline.
bool may_merge_later(const channel& target, const spec::basic::ack& method) {
    if (method.multiple)
        return target.unacknowledged.source_count_up_to(method.delivery_tag) == 1;
    const auto prefetch = target.pending.prefetch();
    return prefetch == 0 || method.delivery_tag - target.unacknowledged.settled_up_to() <= prefetch;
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
                                        std::optional<std::chrono::milliseconds> delay,
                                        time_point now) {
    channel* const target = find_usable(where);
    if (target == nullptr)
        return errc::stale_delivery;
    const bool is_quick = target->pace.on_ack(1, now);
    if (is_quick && target->delayed.extend(target->unacknowledged, delivery_tag, now))
        return {};
    return delay_ack(*target, {delivery_tag}, is_quick, delay, now);
}

std::error_code connection::ack_up_to_delayed(channel_id where, std::uint64_t delivery_tag,
                                              std::optional<std::chrono::milliseconds> delay,
                                              time_point now) {
    channel* const target = find_usable(where);
    if (target == nullptr)
        return errc::stale_delivery;
    const bool is_quick =
        target->pace.on_ack(target->unacknowledged.count_up_to(delivery_tag), now);
    return delay_ack(*target, {delivery_tag, true}, is_quick, delay, now);
}

/// Adds the acknowledgement to the delayed ones, or sends it if waiting would not help.
std::error_code connection::delay_ack(channel& target, spec::basic::ack method, bool is_quick,
                                      std::optional<std::chrono::milliseconds> delay,
                                      time_point now) {
    const bool is_broker_limit = is_quick && round_trip_ <= round_trip_max;
    const auto tag = method.delivery_tag;
    const auto consumer = is_broker_limit || delay ? target.unacknowledged.consumer_of(tag) : 0;
    if (consumer == 0 || !target.may_delay_acks() || !may_merge_later(target, method))
        return method.multiple ? send(target.id, method) : ack_merged(target.id, tag);
    if (!note_settlement())
        return errc::connection_closed;
    delayed_acks& delayed = target.delayed;
    const bool is_first = delayed.empty();
    delayed.add(target.unacknowledged, {tag, consumer, method.multiple},
                group_size(target.pending.prefetch(), is_broker_limit));
    if (delayed.is_due(now)) {
        write_delayed_acks(target);
    } else if (is_first) {
        delayed.set_deadline(saturating_add(now, delay.value_or(ack_pace::delay)));
        ack_deadlines_.emplace(delayed.deadline(), target.id.number);
    }
    return {};
}

void connection::write_delayed_acks(channel& target) {
    assert(target.accepts_commands() && target.may_delay_acks());
    ack_deadlines_.erase({target.delayed.deadline(), target.id.number});
    target.delayed.release([&](const delayed_acks::ack& each) {
        const ack_source source{target.id.number, each.consumer};
        if (each.consumer != 0 && extend_marked_ack(source, each.tag))
            return;
        write_settlement(target, spec::basic::ack{each.tag, each.multiple});
        if (each.consumer != 0)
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

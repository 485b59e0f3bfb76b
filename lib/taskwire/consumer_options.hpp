#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include <taskwire/enum_name.hpp>
#include <taskwire/shared_string.hpp>
#include <taskwire/table.hpp>

namespace taskwire {

/// What a consumer does when the broker cancels it: its queue was deleted, the node of its classic
/// queue has stopped, or an acknowledgement came too late.
enum class on_cancel {
    end, ///< `next` fails with errc::consumer_cancelled
    /// After a pause. If the queue is gone, `next` fails with 404; if only its node is down, a
    /// client's consumer waits for it, for `recovery_options::retry_refused_for`.
    consume_again,
    /// Like `consume_again`. But if the queue is gone, and the consumer's client has declared it
    /// and has not deleted it, the client declares it again with its bindings, as after a
    /// reconnect. It logs a warning, because messages may be lost. If another program has declared
    /// the queue first, only the bindings are repeated. A stream is read from its new start. A
    /// paused consumer notices the deletion at `resume`; one `on_demand` ends.
    declare_again,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, on_cancel value);

/// What a consumer does when more deliveries wait for `next` than may.
enum class on_overflow {
    /// They are delivered again. A `no_ack` consumer is cancelled instead: `next` returns all that
    /// the broker has sent, and then fails with std::errc::no_buffer_space. Only if further
    /// `delivery_bytes_max` arrive meanwhile, and at least 64 MiB, it closes and loses the rest.
    close_channel,
    /// The connection reads nothing meanwhile: the broker has to wait. RabbitMQ does so for 30 s.
    /// Replies and confirms wait, too, even that of `cancel`: use a connection of its own, and take
    /// deliveries until `next` fails.
    stop_reading,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, on_overflow value);

/// What closing a consumer does with deliveries that the program has not taken. A quorum queue
/// counts a close as a failed attempt of each. RabbitMQ 4.3 does not if the consumer is cancelled
/// and returns them, but the standby of a single active consumer then gets later messages first.
enum class on_close {
    /// If the client has declared the queue: `keep_order` with x-single-active-consumer, and else
    /// `keep_attempts`. Otherwise the consumer is cancelled only to protect its acknowledgements,
    /// in a drain, or if the deliveries may have been returned before. So closes cost a message one
    /// attempt at most, and a standby's order holds only at the first handover. For a consumer
    /// with an x-priority, it is always `keep_attempts`.
    automatic,
    keep_attempts, ///< cancels and returns them
    /// Neither a close nor a drain cancels the consumer, so a standby gets all messages in order.
    /// They keep their attempts only after `cancel` or `pause`, or if one is on its last attempt.
    keep_order,
    /// Never returns them, and after a cancel does not wait for the commit of acknowledgements. Use
    /// it for a classic queue, or if your program requeues prefetched messages and protects its
    /// acknowledgements itself.
    plain,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, on_close value);

/// How a consumer takes its messages.
struct consumer_options {
    /// Unacknowledged deliveries at a time. 1 is fair dispatch: a busy consumer gets nothing more.
    /// 0 is "no limit", bounded by `delivery_count_max` and `delivery_bytes_max`.
    std::uint16_t prefetch_count = 1;
    bool no_ack = false;    ///< deliveries are settled when sent: a crash loses them
    bool exclusive = false; ///< fails with 403 when the queue has other consumers
    /// Asks for no messages that this connection has published; RabbitMQ ignores it.
    bool no_local = false;
    /// Empty: the broker names it. When it consumes again on the same channel, "-2" is appended,
    /// then "-3", and so on; a long tag is cut to make room.
    shared_string consumer_tag{};
    /// x-priority, x-stream-offset, x-consumer-timeout, … After a loss a client's consumer of a
    /// stream goes on behind the last offset up to which it has settled all. If nothing has come
    /// yet and x-stream-offset is "next" or absent, it goes on from the second in which it began,
    /// by this machine's clock.
    shared_table arguments{};
    /// Deliveries that wait for `next()`, and their bytes; for more see `on_overflow`. One delivery
    /// may always wait, whatever its size, and so may two batches for each handler.
    std::size_t delivery_count_max = 65'535;
    std::size_t delivery_bytes_max = std::size_t{256} << 20U;
    taskwire::on_overflow on_overflow = taskwire::on_overflow::close_channel;
    taskwire::on_cancel on_cancel = taskwire::on_cancel::end;
    /// Unless `on_cancel` is `end`, a client's consumer also consumes again, on another channel,
    /// when a late acknowledgement has closed its own. If false, `next` then fails with the
    /// broker's 406.
    bool outlives_channel = true;
    /// Pauses before consuming again: the first one and the longest.
    std::chrono::milliseconds consume_again_pause{100};
    std::chrono::milliseconds consume_again_pause_max{30'000};
    /// The consumer starts paused, and after each `resume` it pauses by itself when
    /// `prefetch_count` deliveries have come. Like a channel, it ends with its connection, even in
    /// a client. Not for streams, `no_ack`, or the only consumer of an auto-delete queue.
    bool on_demand = false;
    taskwire::on_close on_close = taskwire::on_close::automatic;
    /// How long an acknowledgement may wait for others, so that one frame covers them all. By
    /// default it waits up to 2 ms, and only while the program finishes deliveries faster than a
    /// nearby broker sends them. They leave when they make up the whole prefetch or about 128
    /// deliveries, and before any other frame of the channel. A crash or a lost connection repeats
    /// their messages.
    ///
    /// With 0, none waits. With another value, those of slower handlers wait too, until they make
    /// up half of the prefetch; so make that twice the number of concurrent handlers. None waits
    /// without `connect_options::merge_acks`.
    std::optional<std::chrono::milliseconds> ack_delay{};
    /// RabbitMQ 4 discards a message of a quorum queue after 20 requeues. So after 15, the consumer
    /// copies it to the failed queue, and then rejects it. It does not if the client has declared
    /// x-delivery-limit or x-dead-letter-exchange. Turn it off if a policy sets one of them.
    bool save_at_delivery_limit = true;
    /// The queue for those copies, and for messages that `run` gives up; empty is `QUEUE.failed`.
    /// If you name one, it also gets the messages of a temporary queue, and of a queue with a
    /// dead-letter exchange. `on_throw::reject` still rejects them.
    shared_string failed_queue{};
    /// A task that arrives before its `task_options::delay` is over goes back to a retry queue.
    /// This does not apply to a stream, `no_ack`, `on_demand`, or an exclusive or auto-delete
    /// queue.
    bool postpone_early_tasks = true;
};

} // namespace taskwire

#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <taskwire/detail/broker/declared_queue.hpp>
#include <taskwire/message.hpp>
#include <taskwire/run_options.hpp>

/// What follows when a handler throws, and when. Nothing here does I/O.
namespace taskwire::detail {

/// What limits the time for which a consumer holds a failed delivery.
struct retry_limits {
    /// Only a quorum queue has a delivery limit. In any other queue, a message's delivery counts
    /// can only have been copied from elsewhere.
    bool may_be_quorum = true;
    std::optional<std::chrono::milliseconds> consumer_timeout{}; ///< if it is known
};

/// What is known of a delivery whose handler has thrown, and of its consumer.
struct failure_facts {
    std::uint64_t failure_count = 1; ///< of the handler's calls for this message
    bool is_permanent = false;
    bool cannot_requeue = false; ///< its queue would discard it at a requeue
    bool is_no_ack = false;
    bool is_stream = false;
    bool may_be_stream = false;
    bool is_temporary_queue = false; ///< server-named, exclusive or auto-delete
    bool names_failed_queue = false;
    bool needs_order = false;
    bool has_free_requeue = false;
    bool uses_prefetch = false; ///< its subscription is still active, so it takes up prefetch
    declared_queue declared{};
    retry_limits limits{};
};

enum class failure_action : std::uint8_t {
    requeue, ///< after a pause or a deferral
    retry_in_place,
    reject,
    move_to_failed_queue,
    skip, ///< a stream keeps the message, and with `no_ack` it is settled already
};

failure_action plan_failure(const run_options& options, const failure_facts& facts);

/// True if a failed batch is now halved, and false for a retry in place.
bool splits_batch(std::uint64_t failure_count, bool is_permanent, bool is_redelivered);

/// The pause after a message's failure, if it has failed `earlier_count` times before. It grows, so
/// that the 15 attempts before a message is saved span eight minutes with a `requeue_pause` of one
/// second or more. A shorter one shortens all pauses in proportion.
duration grown_pause(const run_options& options, std::uint64_t earlier_count);

/// The latest time at which a failed delivery should be requeued, to stay well within the broker's
/// acknowledgement timeout.
time_point latest_requeue(const delivery& message, const retry_limits& limits);
/// The time at which a delivery's retries in place end. It is `never` for a stream and with
/// `no_ack`, because such a delivery cannot be requeued.
time_point latest_retry(const delivery& message, const failure_facts& facts);

/// The first time at which a delivery whose handler fails `now` may be requeued: never before
/// `requeue_pause` is over. A grown pause ends within a minute of the delivery, which is the
/// shortest acknowledgement timeout that RabbitMQ supports.
time_point earliest_requeue(const run_options& options, const delivery& message,
                            const retry_limits& limits, time_point now);

} // namespace taskwire::detail

#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string_view>

#include <taskwire/enum_name.hpp>
#include <taskwire/response.hpp>

namespace taskwire {

/// What becomes of a delivery whose handler has thrown.
enum class on_throw {
    /// It goes back after `requeue_pause`. That counts against a quorum queue's delivery limit. If
    /// it fails again it is deferred, so that the messages behind it are handled. Where the order
    /// matters it is retried in place instead: see `deferred_count_max`.
    requeue,
    /// It goes to the queue's dead-letter exchange; without one it is dropped. If the handler
    /// replies, the caller gets errc::call_failed with the exception's text.
    reject,
    dead_letter = reject, ///< AMQP has one method for both
    /// Like `requeue`, but RabbitMQ 4.3 does not count the attempt, so the message is retried until
    /// it succeeds. Earlier versions count every requeue.
    requeue_uncounted,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, on_throw value);

/// Which deliveries a drain still handles.
enum class on_drain {
    /// All that the broker has sent. With `on_close::keep_order`, those that have arrived.
    finish_received,
    /// Those whose handler has started. The others are requeued at once, or at the close with
    /// `on_close::keep_order`. A `no_ack` consumer cannot requeue, so it handles them all.
    finish_started,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, on_drain value);

/// The options of `consumer::run`.
struct run_options {
    /// Handlers at a time. A lower prefetch is raised to it, or to twice as much if you have
    /// set an `ack_delay`. For a stream or an exclusive consumer, a lower prefetch is an error.
    std::uint16_t concurrency = 1;
    taskwire::on_throw on_throw = taskwire::on_throw::requeue;
    /// The shortest pause before a retry. It takes a handler's place meanwhile, unless the delivery
    /// is deferred. After a message's third attempt, on a quorum queue or in place, the pause grows
    /// to at least 8, 25 and 50 s; if this is below one second, in proportion.
    std::chrono::milliseconds requeue_pause{1'000};
    /// So long after `drain` the channel closes, and all that is unfinished is delivered again.
    std::chrono::milliseconds drain_timeout{30'000};
    taskwire::on_drain on_drain = taskwire::on_drain::finish_received;
    /// Deliveries that may be deferred at a time. With 0 a failing message is retried in place, and
    /// holds up those behind it. So it is in a stream, with `on_close::keep_order`, and if the
    /// client has declared x-single-active-consumer.
    std::size_t deferred_count_max = 1'000;
    /// The calls of the handler for one message, which is then retried in place; 0 is no limit.
    /// After the last one, the message moves to `consumer_options::failed_queue`. It is rejected
    /// instead with `on_throw::reject`, a declared x-dead-letter-exchange or a temporary queue, and
    /// skipped in a stream.
    std::uint32_t attempts_max = 0;
};

/// How `consumer::run_batches` groups deliveries.
struct batch_options {
    /// The most deliveries in a batch. A lower prefetch is raised to this many for each handler;
    /// for a stream, an exclusive consumer and one that keeps the order it is an error.
    std::uint16_t size_max = 100;
    /// How long a partial batch waits for more deliveries while a handler is free.
    std::chrono::milliseconds wait_max{100};
    /// The most bytes in a batch, by `delivery::size`; a larger message runs alone. The prefetch is
    /// raised no further than such batches need, judging by the messages that have arrived.
    std::size_t bytes_max = std::size_t{16} << 20U;
};

/// A handler throws this if a retry cannot help. Its message is treated as after the last of
/// `run_options::attempts_max`.
class permanent_error : public std::runtime_error {
  public:
    using std::runtime_error::runtime_error;
};

} // namespace taskwire

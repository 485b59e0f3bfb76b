#pragma once

#include <chrono>
#include <cstddef>
#include <exception>
#include <functional>
#include <iosfwd>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <taskwire/body_view.hpp>
#include <taskwire/client_options.hpp>
#include <taskwire/message.hpp>
#include <taskwire/message_properties.hpp>

namespace taskwire::detail::test_broker {
class shared_server;
struct broker_access;
} // namespace taskwire::detail::test_broker

/// For unit tests of programs that use the client. Link `taskwire::testing`.
namespace taskwire::testing {

/// A delivery for testing a handler alone. It belongs to no channel, so settling it is `stale`.
/// *Errors*: throws std::system_error with errc::string_too_long if AMQP cannot carry a value.
[[nodiscard]] delivery make_delivery(body_view body, const spec::basic::properties& properties = {},
                                     std::string_view routing_key = {});
/// The same with all fields of basic.deliver, such as `exchange` and `redelivered`.
[[nodiscard]] delivery make_delivery(const spec::basic::deliver& method,
                                     const spec::basic::properties& properties, body_view body);

/// A wait has timed out, a call was refused, or the broker lacks a feature that was used.
class broker_error : public std::runtime_error {
  public:
    using std::runtime_error::runtime_error;
};

/// What `broker::crash_point` throws.
class crash : public std::runtime_error {
  public:
    using std::runtime_error::runtime_error;
};

/// The counters of a queue.
struct queue_stats {
    std::size_t ready = 0;          ///< messages that wait for a consumer
    std::size_t unacknowledged = 0; ///< messages that are delivered, but not settled
    std::size_t acknowledged = 0;   ///< messages acknowledged since the queue was declared
    std::size_t consumers = 0;      ///< present consumers
};

/// A test double of RabbitMQ in the test's own process. It has no port and no thread.
///
/// *Lifetimes*: it may be destroyed before or after its clients.
/// *Thread safety*: any number of threads may use it at once.
/// *Errors*: calls throw `broker_error`. If a client uses a feature that is not implemented, its
/// channel closes with reply_code::not_implemented, and `verify` reports the feature's name.
class broker {
  public:
    /// An empty, running broker. Each of its waits throws after `wait_timeout`.
    explicit broker(std::chrono::milliseconds wait_timeout = std::chrono::seconds{5});
    /// A broker cannot be copied or moved.
    broker(const broker&) = delete;
    /// Assignment is not possible either.
    broker& operator=(const broker&) = delete;
    /// Calls `shut_down`. If a client has used a feature that the test broker lacks, and no call
    /// has reported that yet, the destructor prints the feature's name and makes the process fail
    /// when it exits. See also `on_missing_feature`.
    ~broker();

    /// Options with which any client connects to this broker, and reconnects within milliseconds.
    /// `merge_acks` is off, so that the frames do not depend on timing. `postpone_early_tasks` is
    /// off too, because `advance_time` does not move a client's clock.
    [[nodiscard]] client_options options() const;
    /// Throws, once, if a client has used a feature that is not implemented. All calls that fill,
    /// inspect, wait for or disturb the broker check this first.
    void verify() const;
    /// The destructor passes an unreported missing feature to `callback`, instead of failing the
    /// process, so that a fixture can fail its own test. If the callback throws, the process fails.
    void on_missing_feature(std::function<void(const std::string&)> callback);
    /// Accepts queues that are neither durable nor exclusive, as RabbitMQ does before 4.3.
    void permit_transient_queues();
    /// Removes this argument from all later declarations of queues and exchanges, and from
    /// basic.consume. Use it for an argument that the broker lacks and the test does not depend on.
    void ignore_argument(std::string_view name);

    /// Declares a durable queue.
    void declare_queue(std::string_view queue, table_view arguments = {});
    /// Declares a durable exchange of the type "direct", "fanout", "topic" or "headers".
    void declare_exchange(std::string_view exchange, std::string_view type,
                          table_view arguments = {});
    /// Binds a queue to an exchange.
    void bind(std::string_view queue, std::string_view exchange, std::string_view routing_key = {},
              table_view arguments = {});
    /// Routes the matching messages of the exchange `source` to the exchange `destination`.
    void bind_exchange(std::string_view destination, std::string_view source,
                       std::string_view routing_key = {}, table_view arguments = {});
    /// Publishes a message with exactly these properties. Throws if it is unroutable, or a full
    /// queue rejects it.
    void publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                 body_view body);
    /// Appends persistent messages to a queue, which it declares if it is missing.
    void fill(std::string_view queue, const std::vector<std::string>& bodies);
    /// Advances the clock of `expiration`, x-message-ttl and x-expires. Nothing else moves it.
    void advance_time(std::chrono::milliseconds time);

    /// True if the queue exists. The next four calls throw if it does not.
    [[nodiscard]] bool has_queue(std::string_view queue) const;
    /// The present counters of a queue.
    [[nodiscard]] queue_stats stats(std::string_view queue) const;
    /// True if the queue has neither ready nor unacknowledged messages.
    [[nodiscard]] bool is_drained(std::string_view queue) const;
    /// Copies of the ready messages, in the order of their delivery.
    [[nodiscard]] std::vector<delivery> messages(std::string_view queue) const;
    /// The bodies of `messages`.
    [[nodiscard]] std::vector<std::string> bodies(std::string_view queue) const;

    /// Waits until the queue exists and has at least `count` ready messages.
    void wait_for_messages(std::string_view queue, std::size_t count = 1) const;
    /// Waits until the queue exists and has at least `count` consumers.
    void wait_for_consumers(std::string_view queue, std::size_t count = 1) const;
    /// Waits until the queue exists and `is_drained`.
    void wait_until_drained(std::string_view queue) const;
    /// Waits for a condition, which it checks after each change of the broker and each millisecond.
    /// The description is for the error message.
    void wait_until(const std::function<bool()>& condition,
                    std::string_view description = "the condition holds") const;

    /// Discards and nacks the next `count` messages that clients publish with confirms.
    void nack_next(std::size_t count = 1);
    /// Raises a resource alarm: a connection that publishes is blocked until `unblock`.
    void block();
    /// Clears the alarm.
    void unblock();
    /// Cuts all connections without connection.close, like a network failure.
    void drop_connections();
    /// Sends basic.cancel to all consumers of a queue.
    void cancel_consumers(std::string_view queue);
    /// Closes all connections, and refuses new ones until `start`. Only durable exchanges and
    /// queues remain, with their bindings and persistent messages.
    void stop();
    /// Accepts connections again.
    void start();
    /// Does `stop` and `start`.
    void restart();
    /// Stops the broker permanently. Clients give up after a second, and `verify` throws from now
    /// on.
    void shut_down();

    /// Marks a place in your own code, for example in a fake database, at which a `sweep` simulates
    /// a crash. In the sweep's run for this point, the call throws `crash`.
    void crash_point(std::string_view name);
    /// Calls `program`. If the program throws after a `sweep` has injected its fault, calls it once
    /// more, as a service manager restarts a process. A `broker_error` fails the test, so it is
    /// rethrown.
    void supervise(const std::function<void()>& program);
    /// The fault-injection points that the test has passed so far, such as "before receiving
    /// basic.ack #2", grouped by kind. The list excludes the points that `sweep_options` adds.
    [[nodiscard]] std::vector<std::string> points() const;
    /// Injects the fault of this point when it is reached. `sweep` calls this.
    void fail_at(std::string_view point);
    /// The argument of `fail_at`, to label a test's own assertions; empty if there is none.
    [[nodiscard]] std::string fault_point() const;

  private:
    friend struct detail::test_broker::broker_access;

    std::shared_ptr<detail::test_broker::shared_server> server_;
    std::chrono::milliseconds wait_timeout_;
};

/// A test on a fresh broker. It fails if it returns false or throws.
using scenario = std::function<bool(broker&)>;

/// The faults that a `sweep` injects in addition to lost connections and crashes.
struct sweep_options {
    /// Adds a run for each message that is published with confirms, in which the broker discards
    /// and nacks that message. Such a point is named like "nack of basic.publish #1".
    bool nacks = false;
    /// Adds a run with a broker restart for each point at which a connection can be lost. Such a
    /// point is named like "restart after sending basic.ack #1".
    bool restarts = false;
};

/// What a `sweep` has found.
struct [[nodiscard]] sweep_result {
    /// A run in which the scenario has failed.
    struct failed_run {
        std::string point; ///< pass it to `sweep` to repeat the run; empty: the run without a fault
        std::string reason; ///< the text of the exception, or that it returned false
    };

    std::size_t runs = 0;             ///< how often the scenario was called
    std::vector<failed_run> failures; ///< in the order of the runs
    /// The points whose fault was never injected, because their run had a different timing and did
    /// not reach them.
    std::vector<std::string> unreached;

    /// True if no run has failed.
    explicit operator bool() const { return failures.empty(); }
};

/// Prints the number of runs, and a line for each failure.
std::ostream& operator<<(std::ostream& stream, const sweep_result& result);

/// Runs a scenario without a fault, and records the fault-injection points that it passes. If that
/// run succeeds, the scenario runs once more for each point, and the connection is lost at that
/// point. There is a point before the broker receives a method, and one before and one after it
/// sends a method. A run fails after `run_timeout`, and `broker::shut_down` then ends its waits.
sweep_result sweep(const scenario& test,
                   std::chrono::milliseconds run_timeout = std::chrono::seconds{10});
/// The same with the additional faults of `options`. Each run still has only one fault.
sweep_result sweep(const sweep_options& options, const scenario& test,
                   std::chrono::milliseconds run_timeout = std::chrono::seconds{10});
/// Repeats one run of any sweep. It also fails if the scenario does not reach the point.
sweep_result sweep(const scenario& test, std::string_view point,
                   std::chrono::milliseconds run_timeout = std::chrono::seconds{10});

} // namespace taskwire::testing

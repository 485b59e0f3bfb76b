#pragma once

#include <chrono>
#include <concepts>
#include <csignal>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include <taskwire/body_view.hpp>
#include <taskwire/client_options.hpp>
#include <taskwire/consumer_options.hpp>
#include <taskwire/counters.hpp>
#include <taskwire/message.hpp>
#include <taskwire/message_properties.hpp>
#include <taskwire/owned.hpp>
#include <taskwire/publish_outcome.hpp>
#include <taskwire/publisher_options.hpp>
#include <taskwire/rpc_options.hpp>
#include <taskwire/run_options.hpp>
#include <taskwire/settle_result.hpp>
#include <taskwire/task.hpp>
#include <taskwire/version.hpp>
#include <taskwire/wait_limit.hpp>

namespace taskwire::detail {
struct blocking_owner;
struct blocking_state;
struct blocking_task;
struct task_request;
} // namespace taskwire::detail

/// The client for ordinary threads: a call returns its result, and there is no event loop to run.
///
/// *Lifetimes*: handles are cheap to copy, and keep their client open. Arguments need to live only
/// for the call. A default-constructed handle is empty and converts to false; its calls throw.
/// So do those of a handle that was inherited through fork.
/// *Thread safety*: any number of threads may use a handle at once.
/// *Errors*: calls throw `taskwire::error`; at the end of their time with errc::request_timed_out,
/// and after a stop with std::errc::operation_canceled. The broker may then still do what was
/// asked.
namespace taskwire::blocking {

/// The last parameter of a call that waits. The default timeout is `timing::call_timeout`.
using timeout = wait_limit;

/// The times of a blocking client.
struct timing {
    /// For connecting, and for each call that is given no timeout of its own.
    std::chrono::milliseconds call_timeout{30'000};
    /// The longest time that a batch's message or an acknowledgement waits for others to share its
    /// write, and that the socket is unwatched between two calls. At least 1 ms.
    std::chrono::milliseconds linger{10};
};

/// A channel that publishes with confirms, like `taskwire::publisher`.
class publisher {
  public:
    publisher() = default;
    explicit operator bool() const { return state_ != nullptr; }

    /// Publishes a message and waits for its outcome. After a timeout or a stop that is `unknown`
    /// if the message was sent, else `refused`. It keeps no copy of a body of 16 KiB or more, so
    /// that must not change during the call.
    [[nodiscard]] publish_outcome publish(const spec::basic::publish& method,
                                          const spec::basic::properties& properties, body_view body,
                                          const timeout& within = {}) const;
    /// Waits for all outcomes, then closes the channel. Its time and errors are as in
    /// `client::close`.
    void close(const timeout& within = {}) const;

  private:
    friend class batch;
    friend class client;
    struct state;
    explicit publisher(std::shared_ptr<state> of) : state_(std::move(of)) {}

    std::shared_ptr<state> state_;
};

/// Any number of messages that are published without waiting for each outcome. It is no
/// transaction: each message has an outcome of its own.
class batch {
  public:
    /// A message whose outcome is not `confirmed`.
    struct unconfirmed {
        std::uint64_t index = 0; ///< as `publish` returned it
        publish_outcome outcome;
    };

    batch() = default;
    explicit batch(publisher through);
    explicit operator bool() const { return static_cast<bool>(through_); }

    /// Publishes a message without waiting for its outcome. It does wait while the publisher's
    /// window is full, the broker blocks the client, or there is no connection. Returns its index,
    /// from 0. If it throws, the message is not published and has no index.
    std::uint64_t publish(const spec::basic::publish& method,
                          const spec::basic::properties& properties, body_view body,
                          const timeout& within = {}) const;
    /// The same for a `std::string&&`, which is not copied if it has 16 KiB or more.
    template <std::same_as<std::string> Text>
    std::uint64_t publish(const spec::basic::publish& method,
                          const spec::basic::properties& properties, Text&& body,
                          const timeout& within = {}) const {
        return publish_offered(method, properties, detail::offered_body{std::forward<Text>(body)},
                               within);
    }
    /// Removes and returns what is known to be unconfirmed, by index, without waiting.
    [[nodiscard]] std::vector<unconfirmed> take_unconfirmed() const;
    /// Waits until every message has its outcome, then does `take_unconfirmed`. The batch can be
    /// used further, also after a timeout.
    [[nodiscard]] std::vector<unconfirmed> wait(const timeout& within = {}) const;

  private:
    struct tally;

    std::uint64_t publish_offered(const spec::basic::publish& method,
                                  const spec::basic::properties& properties,
                                  const detail::offered_body& body, const timeout& within) const;

    publisher through_;
    std::shared_ptr<tally> tally_;
};

/// A channel that takes messages from a queue, like `taskwire::consumer`. Threads that share one
/// get different deliveries.
class consumer {
  public:
    consumer() = default;
    explicit operator bool() const { return state_ != nullptr; }

    /// The next delivery; by default it waits however long that takes. One that comes too late is
    /// for the next call. It returns nothing at the limit, after `client::request_stop` or a
    /// `close`, and after `cancel` once the deliveries that have come are taken. A cancelled
    /// `no_ack` consumer returns these even after a stop.
    [[nodiscard]] std::optional<delivery> next(const timeout& within = {}) const;
    /// The same as `next`.
    [[nodiscard]] std::optional<delivery> next_within(const timeout& longest) const {
        return next(longest);
    }

    /// Calls `handler(const delivery&)` on this thread for each delivery. When it returns, the
    /// delivery is acknowledged; when it throws, see `on_throw`. The exception goes to the log, or
    /// else to stderr. Returns after `client::request_stop`, `cancel` or a `close`, and leaves
    /// closing to the caller, so `on_drain` and `drain_timeout` have no effect. The token ends only
    /// this call, after its present handler; other threads go on.
    ///
    /// A handler that returns text, bytes or a `response` answers requests, as with `reply`. It
    /// is faster, because most direct replies need not wait for a confirm.
    ///
    /// Several threads may call it at once, but not beside `run_batches`. A lower prefetch is
    /// raised to their number, except for a stream or an exclusive consumer. The options of the
    /// first call apply to all later calls on this consumer. *Errors*: throws if the consumer ends
    /// for another reason, and if `concurrency` is not 1.
    template <std::invocable<const delivery&> Handler>
    void run(Handler&& handler, const run_options& options = {},
             const std::stop_token& token = {}) const {
        using result = std::invoke_result_t<Handler&, const delivery&>;
        const auto call = [&handler](std::span<const delivery> batch,
                                     [[maybe_unused]] response& answer) {
            if constexpr (std::is_void_v<result>)
                std::invoke(handler, batch.front());
            else
                answer = detail::to_response(std::invoke(handler, batch.front()));
        };
        run_function({call, !std::is_void_v<result>, std::nullopt}, options, token);
    }
    /// The same with the default options.
    template <std::invocable<const delivery&> Handler, std::same_as<std::stop_token> Token>
    void run(Handler&& handler, const Token& token) const {
        run(handler, {}, token);
    }
    /// Like `run`, but calls `handler(std::span<const delivery>)` for batches, which are retried as
    /// in `taskwire::consumer::run_batches`. A stop, also by the token, hands over one last batch
    /// of the deliveries that have arrived.
    template <std::invocable<const std::span<const delivery>&> Handler>
    void run_batches(Handler&& handler, const batch_options& batching = {},
                     const run_options& options = {}, const std::stop_token& token = {}) const {
        static_assert(
            std::is_void_v<std::invoke_result_t<Handler&, const std::span<const delivery>&>>,
            "a handler of batches returns nothing");
        const auto call = [&handler](const std::span<const delivery>& batch, response&) {
            std::invoke(handler, batch);
        };
        run_function({call, false, batching}, options, token);
    }
    /// The same with the default `run_options`.
    template <std::invocable<const std::span<const delivery>&> Handler,
              std::same_as<std::stop_token> Token>
    void run_batches(Handler&& handler, const batch_options& batching, const Token& token) const {
        run_batches(handler, batching, {}, token);
    }
    /// The same with all defaults.
    template <std::invocable<const std::span<const delivery>&> Handler,
              std::same_as<std::stop_token> Token>
    void run_batches(Handler&& handler, const Token& token) const {
        run_batches(handler, {}, {}, token);
    }

    /// Acknowledges a delivery. Acks, nacks and rejects never wait.
    settle_result ack(delivery_id which) const;
    /// Also acknowledges all earlier deliveries, except those that `run` is about to requeue.
    settle_result ack_up_to(delivery_id which) const;
    /// With `requeue` the message comes again at once. For retries with pauses, use `run`.
    settle_result nack(delivery_id which, bool requeue) const;
    /// Like `nack`, for the same deliveries as `ack_up_to`. Do not requeue a failed batch at once:
    /// that can use up RabbitMQ 4's delivery limit within seconds, and the messages then leave
    /// their queue. Use `run_batches`, which retries with pauses.
    settle_result nack_up_to(delivery_id last, bool requeue) const;
    settle_result reject(delivery_id which, bool requeue) const;

    /// Answers a request and acknowledges it. The reply goes to the request's `reply_to` with its
    /// `correlation_id`, on a channel that carries no other reply. Returns the reply's outcome. If
    /// the broker does not accept the reply, the caller gets errc::call_failed. If an outage or the
    /// timeout interrupts it, the request is delivered again, unless it uses direct reply-to and
    /// was already a redelivery. Throws if the user may not publish.
    publish_outcome reply(const delivery& request, body_view body,
                          const spec::basic::properties& properties = {},
                          const timeout& within = {}) const;

    /// Takes no more deliveries until `resume`; those that have come can be taken and settled.
    /// Throws if the client has declared the queue as auto-delete, which a pause could delete.
    void pause(const timeout& within = {}) const;
    void resume(const timeout& within = {}) const;
    /// Replaces `prefetch_count`, also on later connections. For an exclusive consumer it can fail
    /// like `pause`.
    void set_prefetch(std::uint16_t count, const timeout& within = {}) const;
    /// Like `taskwire::consumer::consumer_tag`.
    [[nodiscard]] std::string consumer_tag() const;
    /// Ends deliveries; after those that have come, `next` returns nothing.
    void cancel(const timeout& within = {}) const;
    /// Closes the channel; unacknowledged deliveries go back to the queue.
    void close(const timeout& within = {}) const;

  private:
    friend class client;
    struct state;
    class runner;
    struct erased_handler {
        std::function<void(const std::span<const delivery>&, response&)> call;
        bool replies;
        std::optional<batch_options> batching; ///< empty if it takes single deliveries
    };

    explicit consumer(std::shared_ptr<state> of) : state_(std::move(of)) {}
    void run_function(const erased_handler& handler, const run_options& options,
                      const std::stop_token& token) const;

    std::shared_ptr<state> state_;
};

/// A channel for requests and their replies, like `taskwire::rpc_client`. Calls of several threads
/// are in flight together.
class rpc_client {
  public:
    rpc_client() = default;
    explicit operator bool() const { return state_ != nullptr; }

    /// Sends a request at most once, and returns its reply, which needs no acknowledgement. It sets
    /// `mandatory`, `reply_to` and `correlation_id`. The timeout defaults to
    /// `rpc_options::call_timeout`; at its end the call throws errc::call_timed_out.
    delivery call(const spec::basic::publish& method, const spec::basic::properties& properties,
                  body_view body, const timeout& within = {}) const;
    /// Closes the channel; calls that wait in other threads fail.
    void close(const timeout& within = {}) const;

  private:
    friend class client;
    struct state;
    explicit rpc_client(std::shared_ptr<state> of) : state_(std::move(of)) {}

    std::shared_ptr<state> state_;
};

/// A connection that is restored after a loss, like `taskwire::client`. A thread of its own sends
/// heartbeats and reconnects while no call is being made.
///
/// The callbacks of its options run one at a time on a second thread, so a slow one holds up no
/// call. They may use `std::exit`, `request_stop`, `stop_requested`, `is_connected` and
/// `is_blocked`; other calls throw there.
/// *Lifetimes*: the destructor of the last handle waits like `close`, and prints the number of
/// messages that it gives up. It also waits for a callback that is running.
class client {
  public:
    client() = default;
    /// Connects, and tries again until the timeout.
    explicit client(const client_options& options, const timing& times = {},
                    const timeout& within = {});
    /// From one URI, or several separated by commas.
    explicit client(std::string_view uris, const timing& times = {}, const timeout& within = {})
        : client(client_options::from_uri(uris), times, within) {}
    explicit operator bool() const { return state_ != nullptr; }

    /// Sends a method and returns its `owned` reply. What it declares or binds is restored after a
    /// loss. Without a connection it fails at once, unless `client_options::request_wait` is set.
    template <proto::requestable Method>
    auto request(const Method& method, const timeout& within = {}) const {
        static_assert(!std::same_as<Method, spec::basic::consume>, "use open_consumer");
        return [&]<class Reply>(wire::method_list<Reply>) {
            return owned<Reply>{reply_to(proto::encode_method(method), within)};
        }(typename Method::replies{});
    }
    /// The name in this reply outlives it: see `connect_options::queue_names_kept`.
    owned<spec::queue::declare_ok> request(const spec::queue::declare& method,
                                           const timeout& within = {}) const;
    /// Takes one message, to be settled by this client's `ack`, `nack` or `reject`.
    [[nodiscard]] got request(const spec::basic::get& method, const timeout& within = {}) const;
    settle_result ack(delivery_id which) const;
    settle_result nack(delivery_id which, bool requeue) const;
    settle_result reject(delivery_id which, bool requeue) const;

    [[nodiscard]] publisher open_publisher(const publisher_options& options = {},
                                           const timeout& within = {}) const;
    [[nodiscard]] consumer open_consumer(std::string_view queue,
                                         const consumer_options& options = {},
                                         const timeout& within = {}) const;
    [[nodiscard]] rpc_client open_rpc_client(const rpc_options& options = {},
                                             const timeout& within = {}) const;

    /// Replaces the secret of this connection, and of later logins, before it expires.
    void update_secret(std::string_view new_secret, std::string_view reason,
                       const timeout& within = {}) const;

    /// The present name of a server-named queue, which gets another on each connection.
    [[nodiscard]] std::string queue_name(std::string_view declared) const;
    /// The product, version and capabilities of the broker. Throws without a connection.
    [[nodiscard]] table server_properties() const;
    [[nodiscard]] counters read_counters() const;
    /// Like `taskwire::client::is_connected`. It takes no lock.
    [[nodiscard]] bool is_connected() const;
    /// Like `taskwire::client::is_blocked`.
    [[nodiscard]] bool is_blocked() const;

    /// Makes `next` and `next_within` of all its consumers return nothing, from now on, and `run`
    /// return after its present handler. All else goes on, so work in hand can be finished and
    /// acknowledged; waits for confirms share `connect_options::flush_timeout`. Not for signal
    /// handlers.
    void request_stop() const;
    [[nodiscard]] bool stop_requested() const;
    /// Replaces the handlers of these signals: the first signal does `request_stop`, a further one
    /// has its default effect. So has any signal in a forked child.
    void stop_on_signals(std::initializer_list<int> numbers = {SIGINT, SIGTERM}) const;

    /// Closes in good order and for good; calls that wait in other threads end. It first waits for
    /// the messages and tasks that were published before: see `connect_options::flush_timeout`. The
    /// default timeout starts after that wait; one that you give includes it.
    /// *Errors*: errc::messages_unconfirmed if it gives up, or if a failure was not read: that of a
    /// dropped outcome or `pending`, or one that a batch still holds. Also the failure of such a
    /// task.
    void close(const timeout& within = {}) const;

  private:
    friend class work_queue;
    struct state;
    std::shared_ptr<const detail::blocking_owner> shared_state() const;
    std::string reply_to(proto::encoded_method method, const timeout& within) const;

    std::shared_ptr<state> state_;
};

/// A submit or a call that is in flight. It keeps its work queue open.
template <class Result>
class [[nodiscard]] pending {
  public:
    pending() = default;
    explicit operator bool() const { return task_ != nullptr; }

    /// Waits until the operation has ended, and returns its result or throws its error. It may be
    /// called again. It has no default timeout, and the operation goes on after one.
    Result get(const timeout& within = {}) const;
    /// True if `get` would not wait.
    [[nodiscard]] bool is_ready() const;
    /// Waits for at most that long, and returns `is_ready`. The operation goes on.
    [[nodiscard]] bool wait_for(const timeout& longest) const;
    /// Ends the operation, unless it has ended: `get` then throws std::errc::operation_canceled. A
    /// task that was already sent can still run.
    void cancel() const;

  private:
    friend class work_queue;

    std::shared_ptr<const detail::blocking_state> queue_;
    std::shared_ptr<detail::blocking_task> task_;
};

/// Like `taskwire::work_queue`, for ordinary threads. It closes when the last handle and the last
/// `pending` are gone.
class work_queue {
  public:
    work_queue() = default;
    explicit operator bool() const { return state_ != nullptr; }

    /// Checks that the queue exists, or creates it.
    [[nodiscard]] static work_queue open(const client& on, std::string_view name,
                                         const work_queue_options& options = {},
                                         const timeout& within = {});

    /// Returns the task's id when the broker has confirmed it. Here and below, a time in `within`
    /// replaces `task_options::timeout`, and a stop during the call is like `pending::cancel`.
    std::string submit(body_view body, const task_options& options = {},
                       const timeout& within = {}) const;
    /// Submits a task and waits for its result. A task that has failed is a result, not an error.
    [[nodiscard]] task_result call(body_view body, const task_options& options = {},
                                   const timeout& within = {}) const;

    /// The same without waiting for the end, so that one thread can have many tasks in flight. They
    /// wait for room at the default limits of `work_queue_options`, within the task's timeout.
    pending<std::string> start_submit(body_view body, const task_options& options = {},
                                      const timeout& within = {}) const;
    pending<task_result> start_call(body_view body, const task_options& options = {},
                                    const timeout& within = {}) const;

    /// Fails the calls in flight, waits for the submits, and deletes the reply queue.
    void close(const timeout& within = {}) const;

  private:
    struct state;
    template <class Result>
    pending<Result> start(detail::task_request request, const timeout& within) const;

    std::shared_ptr<state> state_;
};

} // namespace taskwire::blocking

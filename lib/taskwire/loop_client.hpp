#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <taskwire/body_view.hpp>
#include <taskwire/client_options.hpp>
#include <taskwire/consumer_options.hpp>
#include <taskwire/counters.hpp>
#include <taskwire/detail/async/callback.hpp>
#include <taskwire/message.hpp>
#include <taskwire/message_properties.hpp>
#include <taskwire/owned.hpp>
#include <taskwire/publish_outcome.hpp>
#include <taskwire/publisher_options.hpp>
#include <taskwire/run_options.hpp>
#include <taskwire/version.hpp>
#include <taskwire/wait_limit.hpp>

namespace taskwire {
namespace detail {

/// The reply to any request, on its way to the loop's thread. One member is set.
struct loop_reply {
    owned<spec::queue::declare_ok> queue{};
    got message{};
    std::string arguments{};
};

template <class Reply>
owned<Reply> only_reply(wire::method_list<Reply>);

} // namespace detail

/// The options of a `loop_client` in addition to its `client_options`.
struct loop_options {
    /// Set this if your event loop does not watch `descriptor`. The function must make the loop
    /// call `dispatch` soon. It runs on the client's thread, so it must not block, throw or use the
    /// client. The only other callback on that thread is `tls_options::configure_context`.
    std::function<void()> on_wake{};
    /// Gets each failure that has no callback of its own. If empty, these are printed to stderr.
    std::function<void(const failure&)> on_error{};
    /// Called once when the client has ended, after the callbacks of all earlier calls. The failure
    /// is empty after an orderly `close`.
    std::function<void(const failure&)> on_closed{};
    /// The limits of `publish`, and what it does when the connection is lost.
    publisher_options publisher{};
    /// How long `close` waits for replies after the last confirm. It also limits how long `cancel`
    /// waits for the broker during a resource alarm.
    std::chrono::milliseconds drain_timeout{5'000};
    /// One `dispatch` runs no more callbacks than this, but at least one.
    std::size_t dispatch_count_max = 256;
    /// One `dispatch` starts no further callback after this time.
    std::chrono::milliseconds dispatch_time_max{5};
    /// How to settle a delivery whose `on_delivery` throws. If this is set, the delivery is settled
    /// as in `consumer::run`, and the exception is logged, or passed to `on_error` if there is no
    /// log. If it is not set, `dispatch` rethrows the exception, and the delivery stays unsettled.
    std::optional<taskwire::on_throw> on_throw{};
    /// The pause before `on_throw` requeues a delivery; see `run_options::requeue_pause`.
    std::chrono::milliseconds requeue_pause = run_options{}.requeue_pause;
    /// See `run_options::attempts_max`. If you set a limit and leave `on_throw` empty,
    /// `on_throw::requeue` applies.
    std::uint32_t attempts_max = 0;
};

/// A client for a daemon, or for a program with an event loop of its own, such as `poll`, libuv or
/// Qt. The connection runs and recovers on the client's thread. The program's callbacks run only
/// inside `dispatch`. Call `dispatch` from your event loop, or call `run`, which is such a loop.
///
/// No call blocks, except `run`, `run_for` and the destructor. `request`, `consume` and `publish`
/// take effect once there is a connection and the broker has answered all earlier calls of
/// `request`, `consume` and `cancel`. A request that unbinds, deletes or purges is also held back
/// until earlier messages have their outcomes.
///
/// *Lifetimes*: arguments need to live only for the call. A callback may destroy the client.
/// *Thread safety*: only one thread at a time may call `dispatch`, `run`, `run_for` or the
/// destructor. Any thread may make the other calls. No call is safe in a signal handler.
/// *Errors*: failures are passed to the callbacks. In a forked child, calls throw
/// `taskwire::error`.
class loop_client {
  public:
    /// Like `std::function`, but it also accepts a lambda that has captured a `delivery`. Your own
    /// code can call it only once, because the call leaves it empty. An empty `std::function` or
    /// a null pointer counts as a callback that was left out.
    template <class... Arguments>
    using callback = detail::sized_callback<48, Arguments...>;
    /// The reply to a method: `owned<spec::queue::purge_ok>` for `spec::queue::purge`.
    template <class Method>
    using reply = decltype(detail::only_reply(typename Method::replies{}));

    /// Identifies a consumer for `cancel`, `pause`, `resume` and `set_prefetch`.
    struct consumer_id {
        std::uint64_t number = 0; ///< 0: none
    };

    /// An additional publisher with a channel of its own, so it need not resend its messages when
    /// the broker closes another publisher's channel. Copies of the handle share the channel. The
    /// channel closes when the last copy is destroyed and all messages have their outcomes.
    class publisher {
      public:
        /// An empty handle.
        publisher() = default;
        /// Like `loop_client::publish`. Throws if the handle is empty or the client is destroyed.
        void publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                     body_view body, callback<publish_outcome> on_outcome = {}) const {
            publish_offered(method, properties, detail::offered_body{body}, std::move(on_outcome));
        }
        /// The same for a `std::string&&`, which is not copied if it has 16 KiB or more.
        template <std::same_as<std::string> Text>
        void publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                     Text&& body, callback<publish_outcome> on_outcome = {}) const {
            publish_offered(method, properties, detail::offered_body{std::forward<Text>(body)},
                            std::move(on_outcome));
        }

      private:
        friend loop_client;
        struct link;

        void publish_offered(const spec::basic::publish& method,
                             const spec::basic::properties& properties,
                             const detail::offered_body& body,
                             callback<publish_outcome> on_outcome) const;

        std::shared_ptr<const link> link_;
    };

    /// Starts to connect, and keeps trying for `recovery.start_for`: by default forever.
    explicit loop_client(client_options options, loop_options loop = {});
    /// From one URI, or several separated by commas. Throws `std::system_error` for an invalid one.
    explicit loop_client(std::string_view uris, loop_options loop = {})
        : loop_client(client_options::from_uri(uris), std::move(loop)) {}
    /// A client cannot be copied or moved.
    loop_client(const loop_client&) = delete;
    /// Assignment is not possible either.
    loop_client& operator=(const loop_client&) = delete;
    /// Destroys all callbacks without calling them. Unless the client has closed, it then waits for
    /// confirms like `close`, and up to one second for the broker to take the last
    /// acknowledgements. It prints the number of messages that remain unconfirmed.
    ~loop_client();

#if !defined(_WIN32)
    /// Becomes readable when `dispatch` has work. It stays the same for the client's life. Do not
    /// read it or close it.
    [[nodiscard]] int descriptor() const;
#endif
    /// Runs the callbacks that are due, within the limits of `loop_options`. Returns true if some
    /// are left; the loop is then woken again. Inside a callback it does nothing.
    /// *Errors*: passes a callback's exception on; the other callbacks stay due.
    bool dispatch();
    /// Waits and dispatches until `is_closed`, or until a callback has destroyed the client. To end
    /// it, call `close` from a callback or from another thread. It also returns at a limit, and
    /// leaves the client open then. It dispatches at least once, and does not interrupt a callback.
    /// *Errors*: passes a callback's exception on, and can then be called again. Throws
    /// `taskwire::error` inside a callback, and while another thread is in `run`.
    void run(const wait_limit& limit = {});
    /// The same as `run`.
    void run_for(const wait_limit& longest) { run(longest); }

    /// Sends a method. What it declares or binds is restored after a connection loss, even if the
    /// loss interrupts the request. Without a connection, the request waits for
    /// `client_options::request_wait` if that is set, and otherwise for as long as the client tries
    /// to connect.
    template <proto::requestable Method>
    void request(const Method& method, callback<const failure&, reply<Method>> on_reply = {}) {
        static_assert(!std::same_as<Method, spec::basic::consume>, "use consume");
        if (!on_reply)
            return send(proto::encode_method(method), {});
        send(proto::encode_method(method),
             [done = std::move(on_reply)](const failure& fault,
                                          detail::loop_reply&& answer) mutable {
                 if constexpr (std::same_as<Method, spec::queue::declare>)
                     done(fault, std::move(answer.queue));
                 else
                     done(fault, fault ? reply<Method>{} : reply<Method>{answer.arguments});
             });
    }
    /// Takes one message, to be settled by `ack`, `nack` or `reject`.
    /// *Errors*: throws `taskwire::error` without a callback.
    void request(const spec::basic::get& method, callback<const failure&, got> on_reply);
    /// Looks up the current name of a server-named queue. The broker gives such a queue a new name
    /// on each connection. The lookup fails during an outage.
    void queue_name(std::string_view declared, callback<const failure&, std::string> on_name);
    /// Looks up the product, version and capabilities of the broker. It fails without a
    /// connection, so call it from `on_connected` or after a reply.
    void server_properties(callback<const failure&, table> on_properties);

    /// Publishes a message with a confirm. Without a callback, an outcome other than `confirmed`
    /// goes to `on_error`.
    void publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                 body_view body, callback<publish_outcome> on_outcome = {}) {
        publish_offered(method, properties, detail::offered_body{body}, std::move(on_outcome));
    }
    /// The same for a `std::string&&`, which is not copied if it has 16 KiB or more.
    template <std::same_as<std::string> Text>
    void publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                 Text&& body, callback<publish_outcome> on_outcome = {}) {
        publish_offered(method, properties, detail::offered_body{std::forward<Text>(body)},
                        std::move(on_outcome));
    }
    /// Returns a further publisher. Its first message opens its channel.
    [[nodiscard]] publisher open_publisher(const publisher_options& options = {});
    /// The number of messages, of all publishers, whose outcome `dispatch` has not reported yet.
    [[nodiscard]] std::size_t unconfirmed_count() const;

    /// Starts a consumer on a channel of its own. `on_end` is called once, after the last delivery:
    /// with an empty failure after `cancel` or `close`, and otherwise with the reason.
    /// *Errors*: throws `taskwire::error` for an empty name, direct reply-to and `on_demand`.
    consumer_id consume(std::string_view queue, const consumer_options& options,
                        callback<delivery> on_delivery, callback<const failure&> on_end = {});
    /// Ends a consumer. It still gets the deliveries that the broker has already sent, and they can
    /// be settled after its end. During an outage it ends at once, and during a resource alarm
    /// after `drain_timeout`.
    void cancel(consumer_id consumer);
    /// Like `consumer::pause`. Deliveries that the broker has already sent still arrive. The
    /// consumer of an auto-delete queue cannot be paused; without `on_done`, that failure goes to
    /// `on_error`.
    void pause(consumer_id consumer, callback<const failure&> on_done = {});
    /// Like `consumer::resume`.
    void resume(consumer_id consumer, callback<const failure&> on_done = {});
    /// Like `consumer::set_prefetch`.
    void set_prefetch(consumer_id consumer, std::uint16_t count,
                      callback<const failure&> on_done = {});
    /// Like `consumer::consumer_tag`. It runs after the earlier calls, as `pause` does, so you can
    /// call it right after `consume`.
    void consumer_tag(consumer_id consumer, callback<const failure&, std::string> on_tag);

    /// Acknowledges a delivery. All calls that settle a delivery ignore one that is already
    /// settled, or that the broker has taken back. An attempt to settle another client's delivery
    /// is reported to `on_error`.
    void ack(delivery_id message);
    /// Acknowledges a delivery and all earlier deliveries of the same consumer, except those that
    /// `loop_options::on_throw` is about to requeue.
    void ack_up_to(delivery_id message);
    /// With `requeue`, returns a delivery to its queue. Otherwise the broker discards or
    /// dead-letters the message.
    void nack(delivery_id message, bool requeue);
    /// Like `nack`, for the same deliveries as `ack_up_to`. Do not requeue a failed batch at once:
    /// that can use up RabbitMQ 4's delivery limit within seconds, and the messages then leave
    /// their queue. Keep the batch, and retry the work.
    void nack_up_to(delivery_id message, bool requeue);
    /// Like `nack`, but sends basic.reject.
    void reject(delivery_id message, bool requeue);

    /// Replaces the secret of this connection, and of later logins, before it expires. Without a
    /// connection it fails, but the next login uses the new secret.
    void update_secret(std::string_view new_secret, std::string_view reason,
                       callback<const failure&> on_done = {});
    /// Calls back with a snapshot of the counters, also during an outage.
    void read_counters(callback<const counters&> on_counters);
    /// Like `client::is_connected`. It needs no `dispatch` to stay current.
    [[nodiscard]] bool is_connected() const;
    /// Like `client::is_blocked`.
    [[nodiscard]] bool is_blocked() const;

    /// Stops deliveries at once, waits for confirms (see `connect_options::flush_timeout`) and up
    /// to `drain_timeout` for replies, closes the connection, and then calls `on_closed`. While the
    /// client is closing, you can still settle deliveries, but other calls fail.
    void close();
    /// True once `dispatch` has reported the client's end: see `loop_options::on_closed`.
    [[nodiscard]] bool is_closed() const;

  private:
    struct state;

    state& usable_state() const;
    void publish_offered(const spec::basic::publish& method,
                         const spec::basic::properties& properties,
                         const detail::offered_body& body, callback<publish_outcome> on_outcome);
    void send(proto::encoded_method method,
              callback<const failure&, detail::loop_reply&&> on_reply);

    std::shared_ptr<state> state_;
};

} // namespace taskwire

#pragma once

#include <memory>
#include <string>
#include <string_view>

#include <taskwire/client_options.hpp>
#include <taskwire/consumer.hpp>
#include <taskwire/detail/consuming/settling.hpp>
#include <taskwire/detail/recovery/client_core.hpp>
#include <taskwire/publisher.hpp>

namespace taskwire {

/// A connection that is restored after a loss.
///
/// A lost connection is opened again, at the same host or another of the list, with growing pauses.
/// Exchanges, queues and bindings that were declared through `request`, publishers and consumers
/// are restored on the new one; the handles stay valid:
/// - a publisher's messages wait meanwhile. Unconfirmed ones are published again, so the broker
///   may get them twice; see `publisher_options::on_loss`;
/// - a consumer's deliveries from before the loss are `stale` when settled: the broker delivers
///   them again, marked as redelivered.
///
/// Publish and consume through two clients: a broker that is short of memory stops reading from
/// connections that publish, and would not read acknowledgements on them either.
/// *Lifetimes*: handles are cheap and share the client, which closes when the last handle on it or
/// on one of its publishers and consumers is gone.
/// *Thread safety*: may be used from any thread.
/// *Errors*: the client ends when the broker refuses its login or virtual host for good, when TLS
/// does not verify the server, and at the end of `recovery_options::reconnect_for`. All that waits
/// then reports the last reason.
class client : public detail::settling<client> {
  public:
    client() = default;

    /// Connects, and tries again during an outage. Completes with (error, client).
    static asio::awaitable<client> open(const asio::any_io_executor& executor,
                                        const client_options& options);
    template <class Token = asio::use_awaitable_t<>>
    static auto open(const asio::any_io_executor& executor, const client_options& options,
                     Token&& token);

    /// Completes with (error, reply<Method>). What it declares or binds is restored after a loss,
    /// until it is deleted or unbound through `request`, or is a queue that this client has not
    /// used for its x-expires. Each request may use another channel: a refusal affects nothing
    /// else, and an empty queue name does not mean "the last declared". Without a connection it
    /// fails at once, unless `client_options::request_wait` is set. What basic.get brings is
    /// settled by `ack`, `nack` or `reject`; it stays locked until then, or until the connection
    /// ends.
    template <proto::requestable Method, class Token = asio::use_awaitable_t<>>
    auto request(const Method& method, Token&& token = {}) const {
        return detail::request(handle_.core(), method, std::forward<Token>(token));
    }

    /// The present name of a server-named queue, which gets another on each connection. `declared`
    /// is the name that `request` has answered; any other comes back as it is. Completes with
    /// (error, std::string); without a connection it fails at once.
    template <class Token = asio::use_awaitable_t<>>
    auto queue_name(std::string_view declared, Token&& token = {}) const {
        return detail::initiate<std::string>(
            handle_.core(), std::forward<Token>(token),
            [name = std::string{declared}](detail::client_core& self, detail::operation_id,
                                           auto done) { self.queue_name(name, std::move(done)); });
    }

    /// Completes with (error, publisher), once there is a connection.
    asio::awaitable<publisher> open_publisher(const publisher_options& options = {}) const;
    template <class Token = asio::use_awaitable_t<>>
    auto open_publisher(const publisher_options& options, Token&& token) const;

    /// Completes with (error, consumer), once there is a connection.
    asio::awaitable<consumer> open_consumer(std::string_view queue,
                                            const consumer_options& options = {}) const;
    template <class Token = asio::use_awaitable_t<>>
    auto open_consumer(std::string_view queue, const consumer_options& options,
                       Token&& token) const;

    /// A channel of the present connection, which ends with it. Completes with (error, channel).
    asio::awaitable<channel> open_channel() const;
    template <class Token = asio::use_awaitable_t<>>
    auto open_channel(Token&& token) const;

    /// The product, version and capabilities of the present connection's broker. Completes with
    /// (error, table); without a connection it fails at once.
    asio::awaitable<table> server_properties() const;
    template <class Token = asio::use_awaitable_t<>>
    auto server_properties(Token&& token) const;

    /// Replaces the secret before it expires: the present connection's, and that of all later
    /// logins, unless `credentials_provider` writes another. Completes with (error). When the
    /// connection is lost before the broker has answered, or there is none, it fails, and the next
    /// logins try the new secret and the old one in turn.
    asio::awaitable<void> update_secret(std::string_view new_secret, std::string_view reason) const;
    template <class Token = asio::use_awaitable_t<>>
    auto update_secret(std::string_view new_secret, std::string_view reason, Token&& token) const;

    /// Ends the pause before the next attempt: for a program that knows that the broker is back.
    /// What the broker refuses for now is also tried again at once. Without a pause it does
    /// nothing.
    void reconnect_now() const;

    /// Closes in good order and for good. It first waits for the messages and tasks that were
    /// published before: see `connect_options::flush_timeout`. Cancelling abandons them. Completes
    /// with (error): errc::messages_unconfirmed if it gives up or a failed outcome was not read,
    /// the failure of such a task, or like `connection::close`.
    asio::awaitable<void> close() const;
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token) const;

    /// Completes with (close_reason) when the client has ended.
    asio::awaitable<close_reason> wait_closed() const;
    template <class Token = asio::use_awaitable_t<>>
    auto wait_closed(Token&& token) const;

    /// Completes with (counters), also after the end.
    template <class Token = asio::use_awaitable_t<>>
    auto read_counters(Token&& token = {}) const {
        return detail::initiate_value<counters>(handle_.core(), std::forward<Token>(token),
                                                [](detail::client_core& self, detail::operation_id,
                                                   auto done) { done(self.read_counters()); });
    }

    /// True while it is logged in to a broker. Like `is_blocked` it never waits. A host that dies
    /// silently counts as connected for two heartbeat intervals.
    [[nodiscard]] bool is_connected() const;
    /// True while the broker blocks the connection for a resource alarm. RabbitMQ does so only once
    /// the client publishes.
    [[nodiscard]] bool is_blocked() const;
    /// Why it has ended; nullopt while it has not.
    std::optional<close_reason> reason() const { return handle_.core()->why_ended().get(); }
    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

    /// For an `rpc_client`: the shared state.
    const detail::handle<detail::client_core>& shared() const { return handle_; }

  private:
    friend class detail::settling<client>;
    explicit client(detail::handle<detail::client_core> handle) : handle_(std::move(handle)) {}

    template <class Method, class Token>
    auto settle(delivery_id which, const Method& method, Token&& token) const {
        return detail::initiate_value<settle_result>(
            handle_.core(), std::forward<Token>(token),
            [method, where = which.channel](detail::client_core& self, detail::operation_id,
                                            auto done) { done(self.settle(where, method)); });
    }

    /// Makes the public handle of a core that this client has opened.
    template <class Handle, class Core, class Done>
    static auto hand_over(std::shared_ptr<void> above, Done done) {
        return [done = std::move(done),
                above = std::move(above)](const failure& what, std::shared_ptr<Core> core) mutable {
            done(what, what ? Handle{} : Handle{detail::handle{std::move(core), above}});
        };
    }

    detail::handle<detail::client_core> handle_;
};

template <class Token>
auto client::open(const asio::any_io_executor& executor, const client_options& options,
                  Token&& token) {
    auto core =
        std::make_shared<detail::client_core>(detail::completion_queue::on(executor), options);
    return detail::initiate<client>(
        std::move(core), std::forward<Token>(token),
        [](detail::client_core& self, detail::operation_id operation, auto done) {
            self.start(operation,
                       [done = std::move(done), handle = detail::handle{self.shared_from_this()}](
                           const failure& what) mutable {
                           done(what, what ? client{} : client{std::move(handle)});
                       });
        });
}

template <class Token>
auto client::open_publisher(const publisher_options& options, Token&& token) const {
    return detail::initiate<publisher>(
        handle_.core(), std::forward<Token>(token),
        [options, above = handle_.guard()](detail::client_core& self,
                                           detail::operation_id operation, auto done) mutable {
            self.open_publisher(
                options, operation,
                hand_over<publisher, detail::publisher_core>(std::move(above), std::move(done)));
        });
}

template <class Token>
auto client::open_consumer(std::string_view queue, const consumer_options& options,
                           Token&& token) const {
    return detail::initiate<consumer>(
        handle_.core(), std::forward<Token>(token),
        [wanted = detail::consumer_request{queue, options}, above = handle_.guard()](
            detail::client_core& self, detail::operation_id operation, auto done) mutable {
            self.open_consumer(
                std::move(wanted), operation,
                hand_over<consumer, detail::consumer_core>(std::move(above), std::move(done)));
        });
}

template <class Token>
auto client::open_channel(Token&& token) const {
    return detail::initiate<channel>(
        handle_.core(), std::forward<Token>(token),
        [above = handle_.guard()](detail::client_core& self, detail::operation_id operation,
                                  auto done) mutable {
            self.open_channel(operation, hand_over<channel, detail::channel_core>(std::move(above),
                                                                                  std::move(done)));
        });
}

template <class Token>
auto client::server_properties(Token&& token) const {
    return detail::initiate<table>(handle_.core(), std::forward<Token>(token),
                                   [](detail::client_core& self, detail::operation_id, auto done) {
                                       self.server_properties(std::move(done));
                                   });
}

template <class Token>
auto client::update_secret(std::string_view new_secret, std::string_view reason,
                           Token&& token) const {
    return detail::initiate<>(
        handle_.core(), std::forward<Token>(token),
        [method = proto::encode_method(spec::connection::update_secret{new_secret, reason})](
            detail::client_core& self, detail::operation_id operation, auto done) mutable {
            self.update_secret(std::move(method), operation, std::move(done));
        });
}

template <class Token>
auto client::close(Token&& token) const {
    return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                              [](detail::client_core& self, detail::operation_id operation,
                                 auto done) { self.close(operation, std::move(done)); });
}

template <class Token>
auto client::wait_closed(Token&& token) const {
    return detail::initiate_value<close_reason>(
        handle_.core(), std::forward<Token>(token),
        [](detail::client_core& self, detail::operation_id operation, auto done) {
            self.wait_closed(operation, [done = std::move(done)](const failure& what) mutable {
                done(what.reason ? *what.reason : close_reason{what.code, {}, false, {}});
            });
        });
}

} // namespace taskwire

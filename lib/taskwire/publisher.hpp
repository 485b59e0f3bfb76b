#pragma once

#include <memory>
#include <string>

#include <taskwire/connection.hpp>
#include <taskwire/detail/consuming/settling.hpp>
#include <taskwire/detail/publishing/observing.hpp>
#include <taskwire/detail/publishing/publisher_core.hpp>
#include <taskwire/message.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire {

/// A channel that publishes with confirms: every message ends with one `publish_outcome`.
///
/// The window limits the number and bytes of unconfirmed messages; above it, and while the broker
/// blocks publishers, messages wait. To publish many at a time, await `ready()` and call `publish`
/// with a callback, or run several coroutines. On the connection's strand that is fast: a message
/// is encoded directly into the output buffer, and `co_await ready()` does not suspend below the
/// window. A message is persistent and mandatory by default. A mandatory one gets the header
/// "taskwire-sequence" in front of its own: a basic.return has no tag, and this header names its
/// publish.
/// *Lifetimes*: handles are cheap and share the publisher's channel, which closes when the last one
/// is gone and every message has its outcome; the connection lives until then.
/// *Thread safety*: may be used from any thread.
class publisher : public detail::settling<publisher> {
  public:
    publisher() = default;

    /// Opens a channel in confirm mode. Completes with (error, publisher).
    static asio::awaitable<publisher> open(const connection& on,
                                           const publisher_options& options = {});
    template <class Token = asio::use_awaitable_t<>>
    static auto open(const connection& on, const publisher_options& options, Token&& token);

    /// Completes with (publish_outcome). The arguments need to live only for the call. A body of 16
    /// KiB or more is copied once, or not at all if it is given as `std::string&&`. Of a view of 64
    /// KiB or more, the part that the socket takes at once is not copied either: on the strand,
    /// with a callback, below the window, without TLS and without `publish_again`.
    template <class Body = std::string_view>
    asio::awaitable<publish_outcome> publish(const spec::basic::publish& method,
                                             const spec::basic::properties& properties,
                                             Body&& body) const {
        const auto& client = handle_.core()->queue().records();
        if (client.on_publish)
            return observe_and_publish(method, properties,
                                       detail::offered_body{std::forward<Body>(body)});
        return publish_owned(
            {method, properties, detail::offered_body{std::forward<Body>(body)}, client.bodies});
    }
    template <class Body = std::string_view, class Token = asio::use_awaitable_t<>>
    auto publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                 Body&& body, Token&& token) const;

    /// Publishes a message once more that was not confirmed, for instance when the broker can take
    /// it again. Completes with (publish_outcome). With `on_loss::publish_again` an outcome holds
    /// its message until then, unless `publish` refused that at once; without it, this is `refused`
    /// with `errc::message_not_kept`.
    asio::awaitable<publish_outcome> publish_again(const publish_outcome& unconfirmed) const;
    template <class Token = asio::use_awaitable_t<>>
    auto publish_again(const publish_outcome& unconfirmed, Token&& token) const {
        return publish_observed(message_of(unconfirmed), std::forward<Token>(token));
    }

    /// Completes with (error) as soon as the next message could be sent at once.
    asio::awaitable<void> ready() const { return detail::wait_ready(handle_.core()); }
    template <class Token = asio::use_awaitable_t<>>
    auto ready(Token&& token) const;

    /// Sends a request on the publisher's channel. A `client` restores what it declares or binds,
    /// as with `client::request`. A refusal by the broker closes the channel, and with it the
    /// publisher, unless a `client` keeps that. Completes with (error, reply<Method>).
    template <proto::requestable Method, class Token = asio::use_awaitable_t<>>
    auto request(const Method& method, Token&& token = {}) const {
        return detail::request(handle_.core(), method, std::forward<Token>(token));
    }

    /// Completes with (error) when every message has its outcome.
    asio::awaitable<void> drain() const;
    template <class Token = asio::use_awaitable_t<>>
    auto drain(Token&& token) const;

    /// Waits for all outcomes, then closes the channel: see `connect_options::flush_timeout`.
    /// Cancelling abandons the messages. Completes with (error): errc::messages_unconfirmed if it
    /// gives up, or if a failed outcome was not read.
    asio::awaitable<void> close() const;
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token) const;

    /// Why it has ended; nullopt while it has not.
    std::optional<close_reason> reason() const { return handle_.core()->why_ended().get(); }
    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

    explicit publisher(detail::handle<detail::publisher_core> handle)
        : handle_(std::move(handle)) {}

  private:
    detail::observed_outgoing message_of(const publish_outcome& unconfirmed) const;
    asio::awaitable<publish_outcome> publish_owned(detail::outgoing message) const;
    template <class Token>
    auto publish_observed(detail::observed_outgoing outbound, Token&& token) const;
    /// For a client with an observer.
    asio::awaitable<publish_outcome> observe_and_publish(const spec::basic::publish& method,
                                                         const spec::basic::properties& properties,
                                                         const detail::offered_body& body) const;
    /// The same on the strand.
    template <class Done>
    TASKWIRE_INLINE static void
    observe_and_publish(detail::publisher_core& core, const spec::basic::publish& method,
                        const spec::basic::properties& properties, const detail::offered_body& body,
                        detail::operation_id operation, Done done) {
        observed_publish observed{method, properties, body.bytes()};
        detail::outcome_callback callback{
            std::in_place, [&] {
                return detail::observed_callback<Done>{
                    std::move(done), detail::begin_publish(core.queue().records(), observed)};
            }};
        core.publish(method, observed.properties(), body, operation, std::move(callback));
    }
    friend class detail::settling<publisher>; // for what `request` of basic.get has brought
    template <class Method, class Token>
    auto settle(delivery_id which, const Method& method, Token&& token) const {
        return detail::initiate_value<settle_result>(
            handle_.core(), std::forward<Token>(token),
            [where = which.channel, method](detail::publisher_core& self, detail::operation_id,
                                            auto done) { done(self.settle(where, method)); });
    }
    template <class Token, class Member>
    auto wait(Token&& token, Member member) const {
        return detail::initiate<>(
            handle_.core(), std::forward<Token>(token),
            [member](detail::publisher_core& self, detail::operation_id operation, auto done) {
                (self.*member)(operation, std::move(done));
            });
    }

    detail::handle<detail::publisher_core> handle_;
};

template <class Token>
auto publisher::open(const connection& on, const publisher_options& options, Token&& token) {
    return detail::initiate<publisher>(
        on.shared().core(), std::forward<Token>(token),
        [above = on.shared().guard(), options](detail::connection_core& self,
                                               detail::operation_id operation, auto done) {
            detail::open_publisher(
                self, options, operation,
                [done = std::move(done),
                 above](const failure& what, std::shared_ptr<detail::publisher_core> core) mutable {
                    done(what,
                         what ? publisher{} : publisher{detail::handle{std::move(core), above}});
                });
        });
}

template <class Body, class Token>
auto publisher::publish(const spec::basic::publish& method,
                        const spec::basic::properties& properties, Body&& body,
                        Token&& token) const {
    if constexpr (detail::plain_handler<Token, void(publish_outcome)>) {
        if (handle_.core()->queue().on_strand())
            return detail::start_here(
                std::decay_t<Token>{std::forward<Token>(token)}, handle_.core(),
                [&](detail::publisher_core& self, detail::operation_id operation, auto done) {
                    if (self.queue().records().on_publish)
                        return observe_and_publish(self, method, properties,
                                                   detail::offered_body{std::forward<Body>(body)},
                                                   operation, std::move(done));
                    self.publish(method, properties, detail::offered_body{std::forward<Body>(body)},
                                 operation, std::move(done));
                });
    }
    return publish_observed(detail::make_outgoing(handle_.core()->queue().records(), method,
                                                  properties,
                                                  detail::offered_body{std::forward<Body>(body)}),
                            std::forward<Token>(token));
}

template <class Token>
auto publisher::publish_observed(detail::observed_outgoing outbound, Token&& token) const {
    return detail::initiate_value<publish_outcome>(
        handle_.core(), std::forward<Token>(token),
        [outbound = std::move(outbound)](detail::publisher_core& self,
                                         detail::operation_id operation, auto done) mutable {
            if (!outbound.observation)
                return self.publish(std::move(outbound.message), operation, std::move(done));
            self.publish(std::move(outbound.message), operation,
                         detail::observed_callback<decltype(done)>{
                             std::move(done), std::move(outbound.observation)});
        });
}

template <class Token>
auto publisher::ready(Token&& token) const {
    if constexpr (detail::is_plain_awaitable<Token>)
        return ready();
    else
        return wait(std::forward<Token>(token), &detail::publisher_core::ready);
}

template <class Token>
auto publisher::drain(Token&& token) const {
    return wait(std::forward<Token>(token), &detail::publisher_core::drain);
}

template <class Token>
auto publisher::close(Token&& token) const {
    return wait(std::forward<Token>(token), &detail::publisher_core::close);
}

} // namespace taskwire

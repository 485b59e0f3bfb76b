#pragma once

#include <memory>
#include <string_view>

#include <taskwire/detail/async/handle.hpp>
#include <taskwire/detail/async/initiate.hpp>
#include <taskwire/detail/publishing/observing.hpp>
#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/message.hpp>
#include <taskwire/message_properties.hpp>
#include <taskwire/owned.hpp>
#include <taskwire/settle_result.hpp>

namespace taskwire {

namespace detail {

template <class Method>
struct reply_of {
    using type =
        owned<typename decltype([]<class First, class... Rest>(wire::method_list<First, Rest...>) {
            return std::type_identity<First>{};
        }(typename Method::replies{}))::type>;
    static type read(const proto::event::reply& reply, records&) { return type{reply.arguments}; }
};

template <>
struct reply_of<spec::queue::declare> {
    using type = owned<spec::queue::declare_ok>;
    static type read(const proto::event::reply& reply, records& shared);
};

template <>
struct reply_of<spec::basic::get> {
    using type = got;
    static type read(const proto::event::reply& reply, records& shared);
};

/// A request through any core that takes encoded methods. Completes with (error, reply).
template <class Core, class Method, class Token>
auto request(const std::shared_ptr<Core>& core, const Method& method, Token&& token) {
    static_assert(
        !std::same_as<Method, spec::basic::consume>,
        "use a taskwire::consumer; nothing would receive the deliveries of a bare basic.consume");
    using result = typename reply_of<Method>::type;
    return initiate<result>(
        core, std::forward<Token>(token),
        [encoded = proto::encode_method(method)](Core& self, operation_id operation,
                                                 auto done) mutable {
            self.request(std::move(encoded), operation,
                         [done = std::move(done), &shared = self.queue().records()](
                             const failure& what, const proto::event::reply* answer) mutable {
                             done(what, what ? result{} : reply_of<Method>::read(*answer, shared));
                         });
        });
}

} // namespace detail

/// What a request completes with: the owned reply; for basic.get a `got`.
template <class Method>
using reply = typename detail::reply_of<Method>::type;

/// A handle on an AMQP channel. Three verbs carry all of the protocol: `request` for methods with
/// a reply, `send` for those without, `publish` for content.
///
/// *Lifetimes*: handles are cheap and share the channel, which closes when the last one is gone.
/// Views in method structs need to live only for the call.
/// *Thread safety*: may be used from any thread.
/// *Errors*: a refusal by the broker closes the channel; the operation then reports its reply code
/// and text, and so does everything that follows.
class channel {
  public:
    channel() = default;
    explicit channel(detail::handle<detail::channel_core> handle) : handle_(std::move(handle)) {}

    /// Completes with (error, reply<Method>). Requests of a channel are sent one at a time, each
    /// after the reply to the last.
    template <proto::requestable Method, class Token = asio::use_awaitable_t<>>
    auto request(const Method& method, Token&& token = {}) const;

    /// Completes with (settle_result) for acknowledgements, once they are queued.
    template <proto::sendable Method, class Token = asio::use_awaitable_t<>>
    auto send(const Method& method, Token&& token = {}) const;

    /// Publishes without a confirm, and never as `mandatory`; a `publisher` reports both. Completes
    /// with (error) once the message is queued. The arguments need to live only for the call. A
    /// body of 16 KiB or more given as `std::string&&` is not copied. Of a view of 64 KiB or more,
    /// the part that the socket takes at once is not copied: on the strand, with a callback,
    /// without TLS.
    template <class Body = std::string_view>
    asio::awaitable<void> publish(const spec::basic::publish& method,
                                  const spec::basic::properties& properties, Body&& body) const {
        return publish_owned(detail::make_outgoing(handle_.core()->queue().records(),
                                                   detail::without_mandatory(method), properties,
                                                   detail::offered_body{std::forward<Body>(body)}));
    }
    template <class Body = std::string_view, class Token = asio::use_awaitable_t<>>
    auto publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                 Body&& body, Token&& token) const;

    /// Completes with (error) when the channel has closed. It fails like `connection::close`.
    asio::awaitable<void> close() const;
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token) const;

    /// The channel's number and epoch.
    proto::channel_id id() const { return handle_.core()->id(); }
    /// Why it has ended; nullopt while it has not.
    std::optional<close_reason> reason() const { return handle_.core()->why_ended().get(); }
    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

  private:
    friend class consumer;

    asio::awaitable<void> publish_owned(detail::observed_outgoing outbound) const;
    template <class Token>
    auto publish_owned(detail::observed_outgoing outbound, Token&& token) const;

    detail::handle<detail::channel_core> handle_;
};

template <proto::requestable Method, class Token>
auto channel::request(const Method& method, Token&& token) const {
    return detail::request(handle_.core(), method, std::forward<Token>(token));
}

template <proto::sendable Method, class Token>
auto channel::send(const Method& method, Token&& token) const {
    return detail::initiate_value<settle_result>(handle_.core(), std::forward<Token>(token),
                                                 [method](detail::channel_core& self,
                                                          detail::operation_id,
                                                          auto done) { done(self.send(method)); });
}

template <class Body, class Token>
auto channel::publish(const spec::basic::publish& method, const spec::basic::properties& properties,
                      Body&& body, Token&& token) const {
    if constexpr (detail::plain_handler<Token, void(std::error_code)>) {
        if (handle_.core()->queue().on_strand() && !detail::has_invalid_expiration(properties))
            return detail::start_here(
                std::decay_t<Token>{std::forward<Token>(token)}, handle_.core(),
                [&](detail::channel_core& self, detail::operation_id, auto done) {
                    if (self.queue().records().on_publish)
                        return done(detail::publish_unconfirmed(
                                        self, detail::without_mandatory(method), properties,
                                        detail::offered_body{std::forward<Body>(body)})
                                        .code);
                    done(self.publish(detail::published_head(detail::without_mandatory(method),
                                                             properties),
                                      detail::offered_body{std::forward<Body>(body)})
                             .code);
                });
    }
    return publish_owned(detail::make_outgoing(handle_.core()->queue().records(),
                                               detail::without_mandatory(method), properties,
                                               detail::offered_body{std::forward<Body>(body)}),
                         std::forward<Token>(token));
}

template <class Token>
auto channel::publish_owned(detail::observed_outgoing outbound, Token&& token) const {
    return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                              [outbound = std::move(outbound)](detail::channel_core& self,
                                                               detail::operation_id,
                                                               auto done) mutable {
                                  done(detail::publish_unconfirmed(self, std::move(outbound)));
                              });
}

template <class Token>
auto channel::close(Token&& token) const {
    return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                              [](detail::channel_core& self, detail::operation_id operation,
                                 auto done) { self.close(operation, std::move(done)); });
}

} // namespace taskwire

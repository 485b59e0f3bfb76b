#pragma once

#include <chrono>
#include <optional>

#include <taskwire/client.hpp>
#include <taskwire/detail/rpc/rpc_core.hpp>
#include <taskwire/rpc_options.hpp>

namespace taskwire {

/// A caller that sends requests and awaits their replies, many at a time, over RabbitMQ's direct
/// reply-to.
///
/// The server is a `consumer::run` whose handler returns the reply, or any program that publishes
/// one to the request's `reply_to` with its `correlation_id`. A request is sent at most once.
/// *Lifetimes*: handles are cheap and share one channel, which closes when the last one is gone and
/// every call has ended. A client's gets another channel after a loss; new calls wait for that.
/// *Thread safety*: may be used from any thread.
/// *Errors*: a call ends once: with its reply, reply_code::no_route, errc::call_timed_out,
/// errc::call_failed, errc::window_full, or the reason why its channel or connection has ended.
class rpc_client {
  public:
    rpc_client() = default;

    /// `on` is a `connection` or a `client`. Completes with (error, rpc_client).
    template <class Owner, class Token = asio::use_awaitable_t<>>
        requires std::same_as<Owner, connection> || std::same_as<Owner, client>
    static auto open(const Owner& on, const rpc_options& options = {}, Token&& token = {});

    /// Completes with (error, delivery): the reply, which needs no acknowledgement. It sets
    /// `mandatory`, `reply_to` and `correlation_id`. The arguments need to live only for the call.
    template <class Body = std::string_view, class Token = asio::use_awaitable_t<>>
    auto call(const spec::basic::publish& method, const spec::basic::properties& properties,
              Body&& body, Token&& token = {}) const {
        return call_within(handle_.core()->options().call_timeout, method, properties,
                           std::forward<Body>(body), std::forward<Token>(token));
    }
    /// Like `call`, with a time of its own in place of `call_timeout`.
    template <class Body = std::string_view, class Token = asio::use_awaitable_t<>>
    auto call_within(std::chrono::milliseconds longest, const spec::basic::publish& method,
                     const spec::basic::properties& properties, Body&& body,
                     Token&& token = {}) const {
        return call_owned(detail::make_outgoing(handle_.core()->queue().records(), method,
                                                properties,
                                                detail::offered_body{std::forward<Body>(body)}),
                          longest, std::forward<Token>(token));
    }

    /// Closes the channel; calls that have not ended fail. Completes with (error).
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token = {}) const {
        return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                                  [](detail::rpc_core& self, detail::operation_id operation,
                                     auto done) { self.close(operation, std::move(done)); });
    }

    /// Why it has ended; nullopt while it has not.
    std::optional<close_reason> reason() const { return handle_.core()->why_ended().get(); }
    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

    explicit rpc_client(detail::handle<detail::rpc_core> handle) : handle_(std::move(handle)) {}

  private:
    template <class Token>
    auto call_owned(detail::observed_outgoing request, std::chrono::milliseconds longest,
                    Token&& token) const {
        return detail::initiate<delivery>(
            handle_.core(), std::forward<Token>(token),
            [request = std::move(request),
             longest](detail::rpc_core& self, detail::operation_id operation, auto done) mutable {
                self.call(std::move(request), longest, operation, std::move(done));
            });
    }

    detail::handle<detail::rpc_core> handle_;
};

template <class Owner, class Token>
    requires std::same_as<Owner, connection> || std::same_as<Owner, client>
auto rpc_client::open(const Owner& on, const rpc_options& options, Token&& token) {
    using detail::rpc_core;
    return detail::initiate<rpc_client>(
        on.shared().core(), std::forward<Token>(token),
        [above = on.shared().guard(), options](auto& self, detail::operation_id operation,
                                               auto done) {
            auto opened = [done = std::move(done), above,
                           options](const failure& what,
                                    const std::shared_ptr<detail::consumer_core>& replies) mutable {
                done(what,
                     what ? rpc_client{}
                          : rpc_client{detail::handle{rpc_core::open(replies, options), above}});
            };
            if constexpr (std::same_as<Owner, client>)
                self.open_consumer(rpc_core::replies(), operation, std::move(opened));
            else
                detail::open_consumer(self, rpc_core::replies(), operation, std::move(opened));
        });
}

} // namespace taskwire

#pragma once

#include <memory>

#include <taskwire/channel.hpp>
#include <taskwire/connect_options.hpp>
#include <taskwire/detail/async/handle.hpp>
#include <taskwire/detail/session/connection_core.hpp>
#include <taskwire/version.hpp>

namespace taskwire {

/// A handle on an open AMQP connection.
///
/// The connection runs on a strand of the given executor. An executor that is a `taskwire::strand`
/// itself is used as it is, and calls made on it need no dispatch.
/// *Lifetimes*: handles are cheap and share the connection, which closes when the last handle on it
/// or on one of its channels is gone. Destructors never block.
/// *Thread safety*: may be used from any thread.
/// *Errors*: see "Errors" in the manual; `error::reason()` tells why the connection died.
class connection {
  public:
    connection() = default;

    /// Resolves, connects and logs in; the endpoints are tried in turn.
    /// Completes with (error, connection).
    static asio::awaitable<connection> connect(const asio::any_io_executor& executor,
                                               const connect_options& options);
    template <class Token = asio::use_awaitable_t<>>
    static auto connect(const asio::any_io_executor& executor, const connect_options& options,
                        Token&& token);

    /// Completes with (error, channel).
    asio::awaitable<channel> open_channel() const;
    template <class Token = asio::use_awaitable_t<>>
    auto open_channel(Token&& token) const;

    /// Closes in good order, within `close_timeout`. It waits for no confirm, so close its
    /// publishers first. Completes with (error): errc::close_timed_out if a resource alarm has kept
    /// the broker from reading the last acknowledgements.
    asio::awaitable<void> close() const;
    template <class Token = asio::use_awaitable_t<>>
    auto close(Token&& token) const;

    /// Replaces the login's secret, for example an OAuth 2 token, before it expires. Completes with
    /// (error); a broker that refuses closes the connection (530).
    asio::awaitable<void> update_secret(std::string_view new_secret, std::string_view reason) const;
    template <class Token = asio::use_awaitable_t<>>
    auto update_secret(std::string_view new_secret, std::string_view reason, Token&& token) const;

    /// Completes with (close_reason) when the connection has ended, for whatever reason.
    asio::awaitable<close_reason> wait_closed() const;
    template <class Token = asio::use_awaitable_t<>>
    auto wait_closed(Token&& token) const;

    /// The broker's product, version and capabilities. They do not change; views live as long as a
    /// handle on the connection.
    table_view server_properties() const { return handle_.core()->server_properties(); }

    /// Completes with (counters), also after the end.
    template <class Token = asio::use_awaitable_t<>>
    auto read_counters(Token&& token = {}) const {
        return detail::initiate_value<counters>(handle_.core(), std::forward<Token>(token),
                                                [](detail::connection_core& self,
                                                   detail::operation_id,
                                                   auto done) { done(self.read_counters()); });
    }

    /// Why it has ended; nullopt while it has not.
    std::optional<close_reason> reason() const { return handle_.core()->why_ended().get(); }
    const strand& get_executor() const { return handle_.core()->get_strand(); }
    explicit operator bool() const { return static_cast<bool>(handle_); }

    /// For publishers and consumers: the shared state.
    const detail::handle<detail::connection_core>& shared() const { return handle_; }

  private:
    explicit connection(detail::handle<detail::connection_core> handle)
        : handle_(std::move(handle)) {}

    detail::handle<detail::connection_core> handle_;
};

template <class Token>
auto connection::connect(const asio::any_io_executor& executor, const connect_options& options,
                         Token&& token) {
    const auto core = detail::connection_core::make(executor, options);
    return detail::initiate<connection>(
        core, std::forward<Token>(token),
        [core](detail::connection_core& self, detail::operation_id operation, auto done) {
            self.start(operation, [done = std::move(done),
                                   handle = detail::handle{core}](const failure& what) mutable {
                done(what, what ? connection{} : connection{std::move(handle)});
            });
        });
}

template <class Token>
auto connection::open_channel(Token&& token) const {
    return detail::initiate<channel>(
        handle_.core(), std::forward<Token>(token),
        [above = handle_.guard()](detail::connection_core& self, detail::operation_id operation,
                                  auto done) {
            self.open_channel(operation, [done = std::move(done), above](
                                             const failure& what,
                                             std::shared_ptr<detail::channel_core> core) mutable {
                done(what, what ? channel{} : channel{detail::handle{std::move(core), above}});
            });
        });
}

template <class Token>
auto connection::close(Token&& token) const {
    return detail::initiate<>(handle_.core(), std::forward<Token>(token),
                              [](detail::connection_core& self, detail::operation_id operation,
                                 auto done) { self.close(operation, std::move(done)); });
}

template <class Token>
auto connection::update_secret(std::string_view new_secret, std::string_view reason,
                               Token&& token) const {
    return detail::initiate<>(
        handle_.core(), std::forward<Token>(token),
        [method = proto::encode_method(spec::connection::update_secret{new_secret, reason})](
            detail::connection_core& self, detail::operation_id operation, auto done) mutable {
            self.request(
                {}, std::move(method), operation,
                [done = std::move(done)](const failure& what, const proto::event::reply*) mutable {
                    done(what);
                });
        });
}

template <class Token>
auto connection::wait_closed(Token&& token) const {
    return detail::initiate_value<close_reason>(
        handle_.core(), std::forward<Token>(token),
        [](detail::connection_core& self, detail::operation_id operation, auto done) {
            self.wait_closed(operation, [done = std::move(done)](const failure& what) mutable {
                done(what.reason ? *what.reason : close_reason{what.code, {}, false, {}});
            });
        });
}

} // namespace taskwire

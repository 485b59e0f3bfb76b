#pragma once

#include <exception>
#include <memory>
#include <string>
#include <system_error>

#include <asio/basic_stream_socket.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/ip/tcp.hpp>

#include <taskwire/connect_options.hpp>
#include <taskwire/detail/transport/own_stream.hpp>

namespace taskwire {

namespace detail {
struct dial_state;
}

/// One call of `connect_options::dial`, to be answered with `connected` or `failed` within
/// `connect_timeout`. The first answer counts; a socket that comes later is closed.
///
/// *Lifetimes*: copies are cheap and share the attempt. They may outlive a blocking client, but not
/// the io_context of an asynchronous one.
/// *Thread safety*: may be answered from any thread.
class dial_attempt {
  public:
    explicit dial_attempt(std::shared_ptr<detail::dial_state> state) : state_(std::move(state)) {}

    /// The broker to be reached. Its name is not resolved.
    const endpoint& where() const;
    /// The connection's strand; for a blocking client, one whose handlers never overlap with it.
    /// For a `loop_client`, one whose handlers run in `dispatch`.
    const strand& get_executor() const;
    /// Cancelled, on that strand, when the connection gives up this attempt.
    asio::cancellation_slot get_cancellation_slot() const;

    /// Hands over a connected socket of any family, without pending operations. TLS goes on top of
    /// it if the endpoint has `tls`, verified against the endpoint's name.
    template <class Protocol, class Executor>
    void connected(asio::basic_stream_socket<Protocol, Executor> socket) const {
        detail::asio_error fault;
        const auto native = socket.release(fault);
        if (fault)
            return failed(fault, "the socket cannot be taken over");
        adopt(native);
    }
    /// Hands over anything with `async_read_some`, `async_write_some`, and `lowest_layer()` or a
    /// `close()` that ends pending operations. The endpoint must be without `tls`.
    template <class Stream>
    void connected(Stream stream) const {
        connected(std::make_shared<Stream>(std::move(stream)));
    }
    /// The same for a stream that cannot be moved.
    template <class Stream>
    void connected(const std::shared_ptr<Stream>& stream) const {
        adopt(std::make_shared<detail::own_stream>(stream, connection_strand()));
    }

    /// The next endpoint is tried, and a client tries again later.
    void failed(std::error_code why, std::string text = {}) const;
    /// With the code of a std::system_error, else errc::dial_failed.
    void failed(const std::exception_ptr& thrown) const;

  private:
    const strand& connection_strand() const;
    void adopt(asio::ip::tcp::socket::native_handle_type socket) const;
    void adopt(std::shared_ptr<detail::own_stream> stream) const;

    std::shared_ptr<detail::dial_state> state_;
};

namespace detail {

template <class Coroutine>
asio::awaitable<void> await_dial(std::shared_ptr<Coroutine> open, dial_attempt attempt) {
    attempt.connected(co_await (*open)(attempt.where()));
}

void spawn_dial(asio::awaitable<void> dialling, const dial_attempt& attempt);

} // namespace detail

/// Makes a `connect_options::dial` of a coroutine that takes an `endpoint`, and returns a socket or
/// a stream, or throws. It runs on the attempt's executor, and is cancelled when its time is over.
template <class Coroutine>
auto dial_with(Coroutine open) {
    return [shared = std::make_shared<Coroutine>(std::move(open))](const dial_attempt& attempt) {
        detail::spawn_dial(detail::await_dial(shared, attempt), attempt);
    };
}

} // namespace taskwire

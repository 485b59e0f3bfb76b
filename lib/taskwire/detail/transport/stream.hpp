#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <variant>

#include <asio/buffer.hpp>

#include <taskwire/detail/transport/tcp_socket.hpp>
#include <taskwire/detail/transport/tls_stream.hpp>

namespace taskwire::detail {

/// The byte stream under a connection: a socket, TLS on it, or the user's own.
class stream {
  public:
    /// A closed stream.
    explicit stream(const strand& executor) : transport_(tcp_socket{executor}) {}
    explicit stream(tcp_socket socket) : transport_(std::move(socket)) {
        asio_error ignored; // if this fails, `write_now` does nothing
        plain().non_blocking(true, ignored);
    }
    explicit stream(std::shared_ptr<tls_stream> secured) : transport_(std::move(secured)) {}
    explicit stream(std::shared_ptr<own_stream> own) : transport_(std::move(own)) {}

    /// One read into all pieces in order, or, with TLS, into the first of them.
    template <class Handler>
    void async_read_some(std::span<const asio::mutable_buffer> pieces, Handler&& handler) {
        if (auto* secured = std::get_if<std::shared_ptr<tls_stream>>(&transport_))
            return (*secured)->async_read_some(
                {static_cast<char*>(pieces.front().data()), pieces.front().size()},
                std::forward<Handler>(handler));
        if (auto* own = std::get_if<std::shared_ptr<own_stream>>(&transport_))
            return (*own)->read(pieces.front(), std::forward<Handler>(handler));
        if (pieces.size() == 1) // recv costs less than recvmsg
            return plain().async_receive(pieces.front(), flags_, std::forward<Handler>(handler));
        plain().async_receive(pieces, flags_, std::forward<Handler>(handler));
    }

    /// One vectored write: a single system call for all pieces, or, with TLS, a single record of
    /// the first of them.
    template <class Handler>
    void async_write_some(std::span<const asio::const_buffer> pieces, Handler&& handler) {
        if (auto* secured = std::get_if<std::shared_ptr<tls_stream>>(&transport_))
            return (*secured)->async_write_some(pieces, std::forward<Handler>(handler));
        if (auto* own = std::get_if<std::shared_ptr<own_stream>>(&transport_))
            return (*own)->write(pieces, std::forward<Handler>(handler));
        plain().async_send(pieces, flags_, std::forward<Handler>(handler));
    }

    /// Writes what the socket takes at once, which costs less than a completion. Returns 0 when the
    /// caller has to use `async_write_some`, to wait or to get the error; always with TLS.
    std::size_t write_now(std::span<const asio::const_buffer> pieces) {
        auto* socket = std::get_if<tcp_socket>(&transport_);
        if (socket == nullptr || !socket->non_blocking())
            return 0;
        asio_error fault;
        return pieces.size() == 1 ? socket->send(pieces.front(), flags_, fault)
                                  : socket->send(pieces, flags_, fault);
    }

    /// The longest wait of `read_lent`, but for the system's tick.
    static constexpr std::chrono::milliseconds loan_max{8};
    /// Lends the socket to a thread for `read_lent`. False unless it is a plain one, on Linux.
    bool lend();
    /// One blocking read; off the strand. Returns 0 and no fault if nothing has come in time.
    std::size_t read_lent(std::span<const asio::mutable_buffer> pieces, std::error_code& fault);
    void take_back();
    bool is_lent() const { return loan_ != loan::none; }

    void close() {
        if (loan_ != loan::none)
            return close_after_loan();
        if (auto* secured = std::get_if<std::shared_ptr<tls_stream>>(&transport_))
            (*secured)->close();
        else if (auto* own = std::get_if<std::shared_ptr<own_stream>>(&transport_))
            (*own)->close();
        else
            close(plain());
    }

    static void close(tcp_socket& socket) {
        asio_error ignored; // the connection is over, whatever the socket says
#if defined(_WIN32)         // under Wine a pending write outlasts the close
        socket.cancel(ignored);
#endif
        socket.shutdown(tcp_socket::shutdown_both, ignored);
        socket.close(ignored);
    }

  private:
    enum class loan : std::uint8_t { none, lent, lent_and_closed };

    void close_after_loan();
    tcp_socket& plain() { return std::get<tcp_socket>(transport_); }

    std::variant<tcp_socket, std::shared_ptr<tls_stream>, std::shared_ptr<own_stream>> transport_;
    tcp_socket::message_flags flags_ = 0; ///< keep Asio from blocking on a socket that was lent
    loan loan_ = loan::none;
};

} // namespace taskwire::detail

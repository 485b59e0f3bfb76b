#include <taskwire/detail/transport/stream.hpp>

#include <algorithm>
#include <array>
#include <cerrno>

/// Reads without the reactor: one system call for a lone message, where Asio makes three.
namespace taskwire::detail {

#if defined(__linux__)

/// The socket becomes a blocking one, unknown to Asio, whose calls get MSG_DONTWAIT instead. So
/// none of its operations may be pending.
bool stream::lend() {
    auto* socket = std::get_if<tcp_socket>(&transport_);
    if (socket == nullptr || !socket->is_open() || !socket->non_blocking())
        return false;
    if (flags_ == 0) {
        const timeval longest{0, std::chrono::microseconds{loan_max}.count()};
        const int native = socket->native_handle();
        int non_blocking = 0;
        if (::setsockopt(native, SOL_SOCKET, SO_RCVTIMEO, &longest, sizeof longest) != 0 ||
            ::ioctl(native, FIONBIO, &non_blocking) != 0)
            return false;
        flags_ = MSG_DONTWAIT;
    }
    loan_ = loan::lent;
    return true;
}

std::size_t stream::read_lent(std::span<const asio::mutable_buffer> pieces,
                              std::error_code& fault) {
    constexpr std::size_t count_max = 64;
    std::array<iovec, count_max> parts;
    const auto count = std::min(pieces.size(), count_max);
    for (std::size_t i = 0; i < count; ++i)
        parts[i] = {pieces[i].data(), pieces[i].size()};
    const int native = plain().native_handle();
    const auto size = count == 1 ? ::recv(native, pieces[0].data(), pieces[0].size(), 0)
                                 : ::readv(native, parts.data(), static_cast<int>(count));
    if (size > 0)
        return static_cast<std::size_t>(size);
    if (size == 0)
        fault = make_error_code(asio::error::eof);
    else if (errno != EAGAIN && errno != EINTR)
        fault = asio_error{errno, asio::error::get_system_category()};
    return 0;
}

#else

bool stream::lend() {
    return false;
}

std::size_t stream::read_lent(std::span<const asio::mutable_buffer>, std::error_code&) {
    return 0;
}

#endif

/// Ends the read, but keeps the descriptor: its number could go to another file before the reader
/// has used it.
void stream::close_after_loan() {
    asio_error ignored; // the read ends by its time, too
    plain().shutdown(tcp_socket::shutdown_both, ignored);
    loan_ = loan::lent_and_closed;
}

void stream::take_back() {
    if (std::exchange(loan_, loan::none) == loan::lent_and_closed)
        close();
}

} // namespace taskwire::detail

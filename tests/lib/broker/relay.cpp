#include "relay.hpp"

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace taskwire::test {
namespace {

int checked(int result) {
    if (result < 0)
        throw std::system_error{errno, std::generic_category(), "relay"};
    return result;
}

/// Sockets that a listener accepts inherit its TCP_NODELAY.
int open_socket() {
    const int result = checked(::socket(AF_INET, SOCK_STREAM, 0));
    const int enabled = 1;
    checked(::setsockopt(result, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled));
    return result;
}

sockaddr_in loopback_address(std::uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
}

/// Forwards what has arrived. False if either socket has ended.
bool forward_bytes(const pollfd& source, int target, const relay::observer& observer) {
    if (source.revents == 0)
        return true;
    std::array<char, 16'384> buffer{};
    const auto size = ::recv(source.fd, buffer.data(), buffer.size(), 0);
    if (size <= 0)
        return false;
    const std::string_view bytes{buffer.data(), static_cast<std::size_t>(size)};
    if (observer)
        observer(bytes);
    return ::send(target, bytes.data(), bytes.size(), MSG_NOSIGNAL) == size;
}

} // namespace

relay::relay(std::uint16_t broker_port) : listener_(open_socket()) {
    auto address = loopback_address(0);
    socklen_t size = sizeof address;
    checked(::bind(listener_, reinterpret_cast<sockaddr*>(&address), size));
    checked(::listen(listener_, 1));
    checked(::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size));
    port_ = ntohs(address.sin_port);
    thread_ = std::thread{[this, broker_port] {
        for (int accepted = 0; (accepted = ::accept(listener_, nullptr, nullptr)) >= 0;)
            serve(accepted, broker_port);
    }};
}

relay::~relay() {
    ::shutdown(listener_, SHUT_RDWR);
    thread_.join();
    ::close(listener_);
    end_old_connections();
}

void relay::cut(observer next_observer) {
    const std::lock_guard lock{mutex_};
    next_observer_ = std::move(next_observer);
    ::shutdown(client_socket_, SHUT_RDWR);
}

void relay::end_old_connections() {
    const std::lock_guard lock{mutex_};
    for (const int socket : std::exchange(old_sockets_, {}))
        ::close(socket);
}

void relay::serve(int client_socket, std::uint16_t broker_port) {
    const int broker_socket = open_socket();
    auto address = loopback_address(broker_port);
    checked(::connect(broker_socket, reinterpret_cast<sockaddr*>(&address), sizeof address));
    observer client_observer;
    {
        const std::lock_guard lock{mutex_};
        client_socket_ = client_socket;
        client_observer = std::exchange(next_observer_, {});
    }

    std::array<pollfd, 2> sockets{{{client_socket, POLLIN, 0}, {broker_socket, POLLIN, 0}}};
    for (bool is_open = true; is_open;) {
        checked(::poll(sockets.data(), sockets.size(), -1));
        is_open = forward_bytes(sockets[0], broker_socket, client_observer) &&
                  forward_bytes(sockets[1], client_socket, {});
    }

    const std::lock_guard lock{mutex_};
    ::close(std::exchange(client_socket_, -1));
    old_sockets_.push_back(broker_socket);
}

} // namespace taskwire::test

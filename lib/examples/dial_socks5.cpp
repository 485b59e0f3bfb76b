// Reaches the broker through a SOCKS5 proxy without a login. The proxy resolves its name.
#include <array>
#include <iostream>

#include <asio/connect.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <taskwire/taskwire.hpp>

using asio::use_awaitable;
using asio::ip::tcp;

asio::awaitable<tcp::socket> tunnel(const char* host, const char* port, taskwire::endpoint to) {
    tcp::socket socket{co_await asio::this_coro::executor};
    tcp::resolver resolver{socket.get_executor()};
    const auto proxy = co_await resolver.async_resolve(host, port, use_awaitable);
    co_await asio::async_connect(socket, proxy, use_awaitable);

    std::array<unsigned char, 257> in{};
    std::string out{5, 1, 0}; // version 5, one method: no login
    co_await asio::async_write(socket, asio::buffer(out), use_awaitable);
    co_await asio::async_read(socket, asio::buffer(in, 2), use_awaitable);
    if (in[0] != 5 || in[1] != 0)
        throw std::runtime_error{"the proxy offers no SOCKS5 without a login"};
    if (to.host.size() > 255)
        throw std::runtime_error{"the name is too long for SOCKS5"};

    out = {5, 1, 0, 3, static_cast<char>(to.host.size())}; // connect, to a name
    out += to.host + static_cast<char>(to.port >> 8) + static_cast<char>(to.port);
    co_await asio::async_write(socket, asio::buffer(out), use_awaitable);
    co_await asio::async_read(socket, asio::buffer(in, 5), use_awaitable);
    if (in[1] != 0)
        throw std::runtime_error{"the proxy refuses with code " + std::to_string(in[1])};
    // The rest of its own address (IPv4, IPv6 or a name), and a port.
    const std::size_t rest = in[3] == 1 ? 3 : in[3] == 4 ? 15 : in[4];
    co_await asio::async_read(socket, asio::buffer(in, rest + 2), use_awaitable);
    co_return socket;
}

int main(int argc, char** argv) {
    if (argc != 4) {
        std::cerr << "usage: dial_socks5 URL PROXY_HOST PROXY_PORT\n";
        return 2;
    }
    auto options = taskwire::connect_options::from_uri(argv[1]);
    options.dial = taskwire::dial_with(
        [=](const taskwire::endpoint& to) { return tunnel(argv[2], argv[3], to); });
    asio::io_context io;
    int status = 0;
    const auto on_open = [&](const taskwire::failure& what, const taskwire::connection&) {
        std::cout << (what ? describe(what) : "logged in") << '\n';
        status = what ? 1 : 0;
    };
    taskwire::connection::connect(io.get_executor(), options, taskwire::with_reason(on_open));
    io.run();
    return status;
}

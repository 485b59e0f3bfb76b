// Reaches the broker through an HTTP proxy, with CONNECT.
#include <iostream>

#include <asio/connect.hpp>
#include <asio/read_until.hpp>
#include <asio/write.hpp>
#include <taskwire/printable.hpp>
#include <taskwire/taskwire.hpp>

using asio::use_awaitable;
using asio::ip::tcp;

asio::awaitable<tcp::socket> tunnel(const char* host, const char* port, taskwire::endpoint to) {
    tcp::socket socket{co_await asio::this_coro::executor};
    tcp::resolver resolver{socket.get_executor()};
    const auto proxy = co_await resolver.async_resolve(host, port, use_awaitable);
    co_await asio::async_connect(socket, proxy, use_awaitable);

    const auto request =
        "CONNECT " + to_string(to) + " HTTP/1.1\r\nHost: " + to_string(to) + "\r\n\r\n";
    co_await asio::async_write(socket, asio::buffer(request), use_awaitable);
    std::string head; // nothing follows it: in AMQP and in TLS the client speaks first
    co_await asio::async_read_until(socket, asio::dynamic_buffer(head, 16'384), "\r\n\r\n",
                                    use_awaitable);
    if (!head.starts_with("HTTP/1.0 2") && !head.starts_with("HTTP/1.1 2"))
        throw std::runtime_error{"the proxy refuses: " +
                                 taskwire::printable(head.substr(0, head.find('\r')))};
    co_return socket;
}

int main(int argc, char** argv) {
    if (argc != 4) {
        std::cerr << "usage: dial_http URL PROXY_HOST PROXY_PORT\n";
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

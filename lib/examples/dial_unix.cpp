// Reaches the broker through a unix socket, such as a sidecar's.
#include <iostream>

#include <asio/local/stream_protocol.hpp>
#include <taskwire/taskwire.hpp>

using local = asio::local::stream_protocol;

asio::awaitable<local::socket> open_socket(const char* path) {
    local::socket socket{co_await asio::this_coro::executor};
    co_await socket.async_connect(path, asio::use_awaitable);
    co_return socket;
}

int main(int argc, char** argv) {
    if (argc != 3) {
        std::cerr << "usage: dial_unix URL PATH\n";
        return 2;
    }
    auto options = taskwire::connect_options::from_uri(argv[1]);
    options.dial =
        taskwire::dial_with([=](const taskwire::endpoint&) { return open_socket(argv[2]); });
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

// A program's own network code, which is compiled without taskwire's flags.
#include <functional>
#include <utility>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

/// `context` is the server's io_context.
void send_task(void* context, const std::function<void(bool)>& done);

int main() {
    asio::io_context io;
    asio::ip::tcp::acceptor listener{io, {asio::ip::make_address("127.0.0.1"), 0}};
    asio::ip::tcp::socket browser{io};
    browser.connect(listener.local_endpoint());
    char byte = 0;
    int status = 1;
    const auto await_end = [&](bool is_sent) {
        browser.async_read_some(asio::buffer(&byte, 1),
                                [&, is_sent](std::error_code end, std::size_t) {
                                    status = is_sent && end == asio::error::eof ? 0 : 2;
                                });
    };
    listener.async_accept(
        [&](std::error_code, const asio::ip::tcp::socket&) { send_task(&io, await_end); });
    io.run();
    return status;
}

// Tutorial 6, RPC: answers each request in "rpc_queue" with a Fibonacci number, until Ctrl-C.
#include <charconv>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <taskwire/blocking.hpp>
#include <taskwire/run_options.hpp>

namespace spec = taskwire::spec;

namespace {

// The limit keeps the result within a signed 64-bit integer, which any client can read.
std::optional<unsigned> parse_index(std::string_view text) {
    unsigned index = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), index);
    if (error != std::errc{} || end != text.data() + text.size() || index > 92)
        return std::nullopt;
    return index;
}

std::uint64_t fibonacci(unsigned index) {
    std::uint64_t current = 0;
    for (std::uint64_t next = 1; index > 0; --index)
        current = std::exchange(next, current + next);
    return current;
}

} // namespace

int main() try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.stop_on_signals();

    client.request(
        spec::queue::declare{.queue = "rpc_queue", .arguments = {{"x-queue-type", "quorum"}}});

    const auto consumer = client.open_consumer("rpc_queue");
    std::cout << "waiting for requests\n" << std::flush;
    while (const auto request = consumer.next()) {
        if (const auto index = parse_index(request->body())) {
            consumer.reply(*request, std::to_string(fibonacci(*index)));
        } else {
            const char* reason = "expected a number from 0 to 92";
            consumer.reply(*request, reason, {.headers = {{taskwire::call_error_header, reason}}});
        }
    }
} catch (const std::exception& error) {
    std::cerr << "rpc_server: " << error.what() << '\n';
    return 1;
}

// Serves one AMQP connection to the test broker's model on standard input and output.
#include <array>
#include <iostream>

#include <unistd.h>

#include <taskwire/detail/test_broker/server.hpp>

int main() {
    namespace model = taskwire::detail::test_broker;
    model::server broker{model::broker_time{}};
    const auto peer = broker.accept();
    std::array<char, 65'536> buffer{};
    while (peer->client.is_up()) {
        const auto received = ::read(STDIN_FILENO, buffer.data(), buffer.size());
        if (received <= 0)
            break;
        peer->receive({buffer.data(), static_cast<std::size_t>(received)});
        broker.dispatch();
        while (const auto size = peer->client.read(buffer))
            std::cout.write(buffer.data(), static_cast<std::streamsize>(size)).flush();
    }
}

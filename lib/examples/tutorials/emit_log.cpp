// Tutorial 3, publish/subscribe: sends a message to every running receive_logs.
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include <taskwire/blocking.hpp>

namespace spec = taskwire::spec;

int main(int argc, char** argv) try {
    if (argc != 2)
        throw std::invalid_argument{"usage: emit_log MESSAGE"};
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};

    client.request(spec::exchange::declare{.exchange = "logs", .type = "fanout", .durable = false});
    const auto publisher = client.open_publisher();
    const auto outcome = publisher.publish({.exchange = "logs", .mandatory = false}, {}, argv[1]);
    std::cout << outcome << '\n';
    return outcome.confirmed() ? 0 : 1;
} catch (const std::exception& error) {
    std::cerr << "emit_log: " << error.what() << '\n';
    return 1;
}

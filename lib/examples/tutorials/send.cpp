// Tutorial 1, Hello World: sends one message to the queue "hello".
#include <cstdlib>
#include <iostream>

#include <taskwire/blocking.hpp>

namespace spec = taskwire::spec;

int main() try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};

    client.request(
        spec::queue::declare{.queue = "hello", .arguments = {{"x-queue-type", "quorum"}}});

    const auto publisher = client.open_publisher();
    const auto outcome = publisher.publish({.routing_key = "hello"}, {}, "Hello World!");
    std::cout << outcome << '\n';
    return outcome.confirmed() ? 0 : 1;
} catch (const std::exception& error) {
    std::cerr << "send: " << error.what() << '\n';
    return 1;
}

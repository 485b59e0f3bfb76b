// Moves one message from the queue "inbox" to "outbox", and counts that in a header.
#include <cstdlib>
#include <iostream>

#include <taskwire/blocking.hpp>

int main() try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    const auto inbox = client.open_consumer("inbox");
    const auto message = inbox.next().value();
    const int hops = message.headers().get<int>("hops").value_or(0) + 1;

    auto properties = taskwire::message_properties::for_forwarding(message);
    properties.type = "hop-" + std::to_string(hops);
    properties.headers.erase("hops").append("hops", hops);
    const auto outcome =
        client.open_publisher().publish({.routing_key = "outbox"}, properties, message.body());
    std::cout << outcome << '\n';
    if (outcome.confirmed())
        inbox.ack(message);
    return outcome.confirmed() ? 0 : 1;
} catch (const std::exception& error) {
    std::cerr << "forward: " << error.what() << '\n';
    return 1;
}

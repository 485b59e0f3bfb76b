// Tutorial 5, topics: sends a log message with a routing key such as "disk.error".
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include <taskwire/blocking.hpp>

namespace spec = taskwire::spec;

int main(int argc, char** argv) try {
    if (argc != 3)
        throw std::invalid_argument{"usage: emit_log_topic ROUTING_KEY MESSAGE"};
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};

    client.request(
        spec::exchange::declare{.exchange = "topic_logs", .type = "topic", .durable = false});
    const auto publisher = client.open_publisher();
    const auto outcome =
        publisher.publish({.exchange = "topic_logs", .routing_key = argv[1]}, {}, argv[2]);
    std::cout << outcome << '\n';
    return outcome.confirmed() ? 0 : 1;
} catch (const std::exception& error) {
    std::cerr << "emit_log_topic: " << error.what() << '\n';
    return 1;
}

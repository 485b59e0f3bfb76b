// Tutorial 5, topics: prints the log messages that match one of the patterns until Ctrl-C.
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include <taskwire/blocking.hpp>

namespace spec = taskwire::spec;

int main(int argc, char** argv) try {
    if (argc < 2)
        throw std::invalid_argument{"usage: receive_logs_topic PATTERN..."};
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.stop_on_signals();

    client.request(
        spec::exchange::declare{.exchange = "topic_logs", .type = "topic", .durable = false});
    const auto declared = client.request(spec::queue::declare{.exclusive = true});
    for (int index = 1; index < argc; ++index) {
        client.request(spec::queue::bind{
            .queue = declared->queue, .exchange = "topic_logs", .routing_key = argv[index]});
    }

    const auto consumer = client.open_consumer(declared->queue);
    std::cout << "waiting for messages\n" << std::flush;
    while (const auto message = consumer.next()) {
        std::cout << message->routing_key() << ": " << message->body() << '\n' << std::flush;
        consumer.ack(*message);
    }
} catch (const std::exception& error) {
    std::cerr << "receive_logs_topic: " << error.what() << '\n';
    return 1;
}

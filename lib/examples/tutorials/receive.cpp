// Tutorial 1, Hello World: prints the messages of the queue "hello" until Ctrl-C.
#include <cstdlib>
#include <iostream>

#include <taskwire/blocking.hpp>

namespace spec = taskwire::spec;

int main() try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.stop_on_signals();

    client.request(
        spec::queue::declare{.queue = "hello", .arguments = {{"x-queue-type", "quorum"}}});

    const auto consumer = client.open_consumer("hello");
    std::cout << "waiting for messages\n" << std::flush;
    while (const auto message = consumer.next()) {
        std::cout << message->body() << '\n' << std::flush;
        consumer.ack(*message);
    }
} catch (const std::exception& error) {
    std::cerr << "receive: " << error.what() << '\n';
    return 1;
}

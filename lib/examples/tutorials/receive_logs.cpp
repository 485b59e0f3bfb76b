// Tutorial 3, publish/subscribe: prints every log message until Ctrl-C.
#include <cstdlib>
#include <iostream>

#include <taskwire/blocking.hpp>

namespace spec = taskwire::spec;

int main() try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.stop_on_signals();

    client.request(spec::exchange::declare{.exchange = "logs", .type = "fanout", .durable = false});
    const auto declared = client.request(spec::queue::declare{.exclusive = true});
    client.request(spec::queue::bind{.queue = declared->queue, .exchange = "logs"});

    const auto consumer = client.open_consumer(declared->queue);
    std::cout << "waiting for messages\n" << std::flush;
    while (const auto message = consumer.next()) {
        std::cout << message->body() << '\n' << std::flush;
        consumer.ack(*message);
    }
} catch (const std::exception& error) {
    std::cerr << "receive_logs: " << error.what() << '\n';
    return 1;
}

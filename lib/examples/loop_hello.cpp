// Publishes a message and consumes it, in a loop of the program's own.
#include <poll.h>

#include <cstdlib>
#include <iostream>

#include <taskwire/loop_client.hpp>

int main() {
    const char* url = std::getenv("AMQP_URL");
    taskwire::loop_client client{url != nullptr ? url : "amqp://"};
    client.request(taskwire::spec::queue::declare{.queue = "greetings"});
    client.publish({.routing_key = "greetings"}, {}, "hello",
                   [](const taskwire::publish_outcome& outcome) { std::cout << outcome << '\n'; });
    client.consume("greetings", {}, [&](const taskwire::delivery& message) {
        std::cout << message.body() << '\n';
        client.ack(message);
        client.close();
    });

    pollfd watched{.fd = client.descriptor(), .events = POLLIN, .revents = 0};
    while (!client.is_closed())
        if (poll(&watched, 1, -1) > 0)
            client.dispatch();
}

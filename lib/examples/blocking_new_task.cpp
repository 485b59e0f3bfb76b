// The producer of RabbitMQ's work-queue tutorial: blocking_new_task [TASK]
#include <cstdlib>
#include <iostream>
#include <taskwire/blocking.hpp>
int main(int argc, char** argv) try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.request(taskwire::spec::queue::declare{.queue = "task_queue",
                                                  .arguments = {{"x-queue-type", "quorum"}}});
    const auto publisher = client.open_publisher();
    const auto outcome =
        publisher.publish({.routing_key = "task_queue"}, {}, argc > 1 ? argv[1] : "hello");
    std::cout << outcome << '\n';
    return outcome.confirmed() ? 0 : 1;
} catch (const std::exception& what) {
    std::cerr << "blocking_new_task: " << what.what() << '\n';
    return 1;
}

// The worker of RabbitMQ's work-queue tutorial. Ctrl-C ends it after the task in hand.
#include <cstdlib>
#include <iostream>
#include <taskwire/blocking.hpp>
int main() try {
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.stop_on_signals();
    client.request(taskwire::spec::queue::declare{.queue = "task_queue",
                                                  .arguments = {{"x-queue-type", "quorum"}}});
    const auto consumer = client.open_consumer("task_queue");
    while (const auto task = consumer.next()) {
        std::cout << task->body() << '\n' << std::flush; // the work
        consumer.ack(*task);
    }
} catch (const std::exception& what) {
    std::cerr << "blocking_worker: " << what.what() << '\n';
    return 1;
}

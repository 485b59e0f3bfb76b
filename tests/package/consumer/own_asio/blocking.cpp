#include <cstdlib>
#include <functional>

#include <taskwire/blocking.hpp>

void send_task(void* /*context*/, const std::function<void(bool)>& done) {
    const taskwire::blocking::client client{std::getenv("AMQP_URL")};
    const auto queue = client.request(taskwire::spec::queue::declare{.exclusive = true});
    done(!taskwire::blocking::work_queue::open(client, queue->queue).submit("task").empty());
}

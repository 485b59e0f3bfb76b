#include <functional>

#include <taskwire/blocking.hpp>
#include <taskwire/testing.hpp>

void send_task(void* /*context*/, const std::function<void(bool)>& done) {
    const taskwire::testing::broker broker;
    const taskwire::blocking::client client{broker.options()};
    taskwire::blocking::work_queue::open(client, "jobs", {.create = true}).submit("task");
    done(broker.stats("jobs").ready == 1);
}

#include <cstdlib>
#include <functional>

#include <asio/io_context.hpp>
#include <taskwire/client.hpp>

void send_task(void* context, const std::function<void(bool)>& done) {
    const auto publish = [done](std::error_code, const taskwire::publisher& publisher) {
        publisher.publish(
            {.mandatory = false}, {}, "task",
            [done, strand = publisher.get_executor()](const taskwire::publish_outcome& outcome) {
                done(outcome.confirmed() && strand.running_in_this_thread());
            });
    };
    taskwire::client::open(static_cast<asio::io_context*>(context)->get_executor(),
                           taskwire::client_options::from_uri(std::getenv("AMQP_URL")),
                           [publish](std::error_code, const taskwire::client& client) {
                               client.open_publisher({}, publish);
                           });
}

// A worker that outlasts an outage of its database, which is a file here: blocking_retries [FILE]
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <string>
#include <taskwire/blocking.hpp>

int main(int argc, char** argv) try {
    const std::string path = argc > 1 ? argv[1] : "orders.txt";
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.stop_on_signals();
    client.request(taskwire::spec::queue::declare{.queue = "order_log",
                                                  .arguments = {{"x-queue-type", "quorum"}}});
    const auto orders = client.open_consumer("order_log", {.prefetch_count = 16});
    orders.run([&](const taskwire::delivery& order) {
        std::ofstream database{path, std::ios::app};
        if (!(database << order.body() << '\n' << std::flush))
            throw std::runtime_error{"cannot write to " + path}; // it is retried after a pause
    });
    client.close();
} catch (const std::exception& fault) {
    std::cerr << "blocking_retries: " << fault.what() << '\n';
    return 1;
}

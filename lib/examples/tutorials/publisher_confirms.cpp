// Tutorial 7, publisher confirms: times three ways to wait for them.
// Usage: publisher_confirms [QUEUE]. Without a queue, it declares a temporary one.
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <iostream>
#include <string>
#include <utility>

#include <taskwire/blocking.hpp>

namespace blocking = taskwire::blocking;
namespace spec = taskwire::spec;

namespace {

constexpr std::size_t message_count = 1000;

// Each strategy returns the number of messages that were not confirmed.
std::size_t one_by_one(const blocking::publisher& publisher, const spec::basic::publish& route) {
    std::size_t failed = 0;
    for (std::size_t number = 1; number <= message_count; ++number)
        if (!publisher.publish(route, {}, std::to_string(number)).confirmed())
            ++failed;
    return failed;
}

std::size_t in_batches(const blocking::publisher& publisher, const spec::basic::publish& route) {
    const blocking::batch batch{publisher};
    std::size_t failed = 0;
    for (std::size_t number = 1; number <= message_count; ++number) {
        batch.publish(route, {}, std::to_string(number));
        if (number % 100 == 0 || number == message_count)
            failed += batch.wait().size();
    }
    return failed;
}

std::size_t pipelined(const blocking::publisher& publisher, const spec::basic::publish& route) {
    const blocking::batch batch{publisher};
    for (std::size_t number = 1; number <= message_count; ++number)
        batch.publish(route, {}, std::to_string(number));
    return batch.wait().size();
}

} // namespace

int main(int argc, char** argv) try {
    const char* url = std::getenv("AMQP_URL");
    const blocking::client client{url != nullptr ? url : "amqp://"};

    const std::string queue{
        argc > 1 ? argv[1] : client.request(spec::queue::declare{.exclusive = true})->queue};
    const spec::basic::publish route{.routing_key = queue};
    const auto publisher = client.open_publisher();

    int status = 0;
    for (const auto& [name, strategy] :
         {std::pair{"one by one", &one_by_one}, std::pair{"in batches", &in_batches},
          std::pair{"pipelined", &pipelined}}) {
        const auto start = std::chrono::steady_clock::now();
        const std::size_t failed = strategy(publisher, route);
        const auto elapsed = std::chrono::steady_clock::now() - start;
        std::cout << name << ": " << message_count - failed << " of " << message_count
                  << " confirmed in " << elapsed / std::chrono::milliseconds{1} << " ms\n";
        if (failed > 0)
            status = 1;
    }
    return status;
} catch (const std::exception& error) {
    std::cerr << "publisher_confirms: " << error.what() << '\n';
    return 1;
}

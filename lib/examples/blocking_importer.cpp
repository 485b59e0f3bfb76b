// Publishes each line of its input to a queue that exists, and names the lines that are not safe.
#include <cstdlib>
#include <iostream>
#include <string>

#include <taskwire/blocking.hpp>

int main(int argc, char** argv) try {
    if (argc != 2)
        throw std::invalid_argument{"usage: blocking_importer QUEUE < LINES"};
    const char* url = std::getenv("AMQP_URL");
    const taskwire::blocking::client client{url != nullptr ? url : "amqp://"};
    client.request(taskwire::spec::queue::declare{.queue = argv[1], .passive = true});
    const taskwire::blocking::batch batch{client.open_publisher()};

    std::size_t lines = 0;
    for (std::string line; std::getline(std::cin, line); ++lines)
        batch.publish({.routing_key = argv[1]}, {}, line);

    const auto failed = batch.wait();
    for (const auto& [index, outcome] : failed)
        std::cerr << "line " << index + 1 << ": " << to_string(outcome.what()) << '\n';
    std::cout << lines - failed.size() << " of " << lines << " confirmed\n";
    return failed.empty() ? 0 : 1;
} catch (const std::exception& what) {
    std::cerr << "blocking_importer: " << what.what() << '\n';
    return 1;
}

// The only file of the project that is compiled as C++23. No exception may leave it.
#include "events.h"

#include <atomic>
#include <exception>
#include <iostream>
#include <thread>

#include <taskwire/loop_client.hpp>

struct events {
    explicit events(const char* url) : client(url) {}

    std::atomic<int> unconfirmed_count = 0;
    taskwire::loop_client client;
    std::thread dispatcher{[this] { client.run(); }};
};

events* events_open(const char* url) try {
    return new events{url};
} catch (const std::exception& fault) {
    std::cerr << "events_open: " << fault.what() << '\n';
    return nullptr;
}

void events_emit(events* sender, const char* queue, const char* text) try {
    ++sender->unconfirmed_count;
    if (sender->client.is_closed()) // it has given up, and nothing dispatches any more
        return;
    sender->client.publish({.routing_key = queue}, {}, text,
                           [sender](const taskwire::publish_outcome& outcome) {
                               if (outcome.confirmed())
                                   --sender->unconfirmed_count;
                               else
                                   std::cerr << "an event may be lost: " << outcome << '\n';
                           });
} catch (const std::exception& fault) {
    std::cerr << "events_emit: " << fault.what() << '\n';
}

int events_close(events* sender) {
    sender->client.close();
    sender->dispatcher.join();
    const int count = sender->unconfirmed_count;
    delete sender;
    return count;
}

#pragma once

#include <cstdlib>
#include <iostream>

#include <taskwire/loop_client.hpp>

/// The broker of $AMQP_URL, with problems logged to stderr.
inline taskwire::client_options relay_options() {
    const char* url = std::getenv("AMQP_URL");
    auto options = taskwire::client_options::from_uri(url != nullptr ? url : "amqp://");
    options.connect.on_log = [](auto level, auto text, auto /*source*/) {
        if (level >= taskwire::log_level::warning)
            std::cerr << text << '\n';
    };
    return options;
}

/// Moves messages from the queue "inbox" to "outbox" without loss, until one says "quit".
inline void start_relay(taskwire::loop_client& client) {
    client.request(taskwire::spec::queue::declare{.queue = "inbox"});
    client.request(taskwire::spec::queue::declare{.queue = "outbox"});
    const taskwire::consumer_options options{.prefetch_count = 64,
                                             .on_cancel = taskwire::on_cancel::consume_again};
    client.consume("inbox", options, [&](const taskwire::delivery& message) {
        std::cout << message.body() << '\n' << std::flush; // the work
        const auto settle = [&client, id = message.id()](const taskwire::publish_outcome& outcome) {
            using enum taskwire::publish_outcome::kind;
            std::cout << outcome << '\n';
            if (outcome.status() == confirmed)
                client.ack(id);
            else if (outcome.status() == returned || outcome.status() == nacked)
                client.close(); // the outbox is missing or full; the message stays in the inbox
            else
                client.nack(id, /*requeue=*/true); // without a pause; loop_daemon.cpp has one
        };
        client.publish({.routing_key = "outbox"}, {}, message.body(), settle);
        if (message.body() == "quit")
            client.close();
    });
}

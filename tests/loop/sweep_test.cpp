#include <set>
#include <thread>

#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#include "../blocking/support.hpp"

namespace taskwire::test {

TEST_CASE("a relay needs no restart and loses nothing, wherever the connection is lost") {
    const auto result = testing::sweep([](testing::broker& broker) {
        broker.fill("inbox", {"a", "b"});
        loop_client client{broker.options(),
                           {.on_error = [](const failure& fault) { throw error{fault}; },
                            .publisher = {.on_loss = on_loss::publish_again}}};
        client.request(spec::exchange::declare{.exchange = "copies", .type = "fanout"});
        client.request(spec::queue::declare{.queue = "outbox", .durable = true});
        client.request(spec::queue::bind{.queue = "outbox", .exchange = "copies"});
        client.consume("inbox", {}, [&](const delivery& message) {
            client.publish({.exchange = "copies"}, {}, message.body(),
                           [&, id = message.id()](const publish_outcome& outcome) {
                               CHECK(outcome.confirmed());
                               client.ack(id);
                           });
        });
        while (!client.is_closed()) {
            client.dispatch();
            if (broker.is_drained("inbox"))
                client.close();
            std::this_thread::yield();
        }
        const auto copies = broker.bodies("outbox");
        return std::set(copies.begin(), copies.end()).size() == 2;
    });
    CHECK(result);
}

} // namespace taskwire::test

#pragma once

#include <random>

#include "serving.hpp"

/// Fixtures for tests of `consumer::run` that lose or close connections.
namespace taskwire::test {

using delivery_function = std::function<void(const delivery&)>;
using delivery_coroutine = std::function<asio::awaitable<void>(const delivery&)>;

/// A queue that outlasts the connections of its consumers.
class lasting_queue : public serving {
  public:
    explicit lasting_queue(std::string_view type = "classic")
        : serving({.queue = "lasting-" + std::to_string(std::random_device{}()),
                   .durable = true,
                   .arguments = table{{"x-queue-type", type}}}) {}
    ~lasting_queue() {
        open_publisher().request(spec::queue::delete_{.queue = queue}, use_future).wait();
    }

    void put(std::string_view body, const spec::basic::properties& properties = {}) {
        CHECK(take(open_publisher().publish({.routing_key = queue}, properties, body, use_future))
                  .confirmed());
    }
};

/// A client that is closed at the end: a `run` would keep it open.
class service : public restored {
  public:
    explicit service(const client_options& options = hasty())
        : restored(shared_broker(), options) {}
    ~service() { near.close(use_future).wait(); }

    consumer consume(std::string_view queue, const consumer_options& options = {}) {
        return take(near.open_consumer(queue, options, use_future));
    }
    std::uint64_t reconnects() { return take(near.read_counters(use_future)).reconnects; }
};

/// Waits until everything that the broker has sent to the consumer so far has arrived.
inline void synchronise(const consumer& subscriber, const std::string& queue) {
    take(subscriber.request(spec::queue::declare{.queue = queue, .passive = true}, use_future));
}

} // namespace taskwire::test

#include <doctest/doctest.h>

#include <random>
#include <vector>

#include "serving.hpp"

/// Acknowledgements that are sent right before a close. The contract suite has the other ends.
namespace taskwire::test {
namespace {

constexpr std::uint16_t burst_size = 200;

class quorum_backlog : public serving {
  public:
    quorum_backlog()
        : serving({.queue = "burst-" + std::to_string(std::random_device{}()),
                   .durable = true,
                   .arguments = table{}.append("x-queue-type", "quorum")}) {
        fill(burst_size);
    }

    /// Deletes the queue when its consumer is gone, and returns how many messages were left.
    std::uint32_t delete_rest() {
        const auto control_channel = open_channel();
        const spec::queue::declare check{.queue = queue, .passive = true};
        const auto end = std::chrono::steady_clock::now() + patience;
        while (take(control_channel.request(check, use_future))->consumer_count > 0)
            REQUIRE(std::chrono::steady_clock::now() < end);
        return take(control_channel.request(spec::queue::delete_{.queue = queue}, use_future))
            ->message_count;
    }
};

void acknowledge_and_close(const consumer& subscriber, const auto& closed) {
    std::vector<delivery_id> all(burst_size);
    for (delivery_id& each : all)
        each = take(subscriber.next(use_future));
    const auto burst = [&] {
        for (const delivery_id each : all)
            subscriber.ack(each, [](settle_result) {});
        return closed.close(use_future);
    };
    take(take(asio::post(subscriber.get_executor(), asio::use_future(burst))));
}

TEST_SUITE("consume") {
    TEST_CASE("the close of a plain connection keeps a burst of acknowledgements") {
        quorum_backlog source;
        on_broker broker;
        acknowledge_and_close(broker.consume(source.queue, {.prefetch_count = burst_size}),
                              broker.near);
        CHECK(source.delete_rest() == 0);
    }

    TEST_CASE("a drain keeps a burst of acknowledgements to a quorum queue") {
        quorum_backlog source;
        const auto subscriber = source.consume(source.queue, {.prefetch_count = burst_size});
        const spec::queue::declare check{.queue = source.queue, .passive = true};
        for (int i = 0; i < 2; ++i) // the second answer follows all deliveries
            REQUIRE(take(subscriber.request(check, use_future))->message_count == 0);
        take(subscriber.cancel(use_future));
        int handled = 0;
        take(subscriber.run([&handled](const delivery&) { ++handled; }, {}, use_future));
        CHECK(handled == burst_size);
        CHECK(source.delete_rest() == 0);
    }

    TEST_CASE("a drain does not fail because its auto-delete queue is gone") {
        serving source{{.exclusive = true, .auto_delete = true}};
        const auto subscriber = source.consume(source.queue, {.prefetch_count = burst_size});
        source.fill(burst_size);
        take(subscriber.cancel(use_future));
        CHECK_NOTHROW(take(subscriber.run([](const delivery&) {}, {}, use_future)));
    }
}

} // namespace
} // namespace taskwire::test

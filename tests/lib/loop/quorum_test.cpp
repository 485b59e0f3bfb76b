#include <condition_variable>
#include <mutex>
#include <optional>

#include <taskwire/loop_client.hpp>

#include "../testing/site.hpp"

/// RabbitMQ drops acknowledgements that a quorum queue has not committed when their channel closes.
namespace taskwire::test {
namespace {

constexpr std::uint16_t burst_size = 200;

/// A client that holds all messages of a quorum queue.
struct quorum_burst : site {
    quorum_burst() {
        const auto keep = [this](const delivery& message) { deliveries.push_back(message.id()); };
        const auto note_end = [this](const failure& reason) {
            CHECK_FALSE(reason);
            has_ended = true;
        };
        consumer = holder->consume(queue, {.prefetch_count = burst_size}, keep, note_end);
        for (std::uint16_t count = 0; count < burst_size; ++count)
            holder->publish({.routing_key = queue}, {}, "body");
        run_until(
            [this] { return deliveries.size() == burst_size && holder->unconfirmed_count() == 0; });
    }

    template <class Condition>
    void run_until(Condition is_met) {
        std::unique_lock locked{mutex};
        while (!is_met()) {
            REQUIRE(woken.wait_for(locked, 30s, [this] { return std::exchange(is_woken, false); }));
            locked.unlock();
            holder->dispatch();
            locked.lock();
        }
    }
    void wake() {
        const std::lock_guard locked{mutex};
        is_woken = true;
        woken.notify_all();
    }

    void acknowledge_all() {
        for (const delivery_id message : deliveries)
            holder->ack(message);
    }
    void cancel() {
        holder->cancel(consumer);
        run_until([this] { return has_ended; });
    }
    void close() {
        holder->close();
        run_until([this] { return holder->is_closed(); });
    }

    /// The queue counts a consumer until it has committed or requeued its deliveries.
    std::uint32_t requeued_count() const {
        const auto deadline = std::chrono::steady_clock::now() + 30s;
        for (;;) {
            const auto counts =
                client.request(spec::queue::declare{.queue = queue, .passive = true});
            if (counts->consumer_count == 0)
                return counts->message_count;
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        }
    }

    std::mutex mutex;
    std::condition_variable woken;
    bool is_woken = false;

    std::string queue = new_queue({{"x-queue-type", "quorum"}});
    std::optional<loop_client> holder{
        std::in_place, broker.options(),
        loop_options{.on_wake = [this] { wake(); },
                     .on_error = [](const failure& fault) { FAIL_CHECK(describe(fault)); }}};
    loop_client::consumer_id consumer;
    std::vector<delivery_id> deliveries;
    bool has_ended = false;
};

TEST_SUITE("broker") {
    TEST_CASE_FIXTURE(quorum_burst, "a loop_client keeps a burst of acknowledgements") {
        std::uint32_t unsettled_count = 0;
        SUBCASE("before cancel and close") {
            acknowledge_all();
            holder->cancel(consumer);
            close();
        }
        SUBCASE("during close") {
            holder->publish({.routing_key = new_queue()}, {}, "copy",
                            [this](const publish_outcome&) { acknowledge_all(); });
            close();
        }
        SUBCASE("after cancel") {
            cancel();
            acknowledge_all();
        }
        SUBCASE("between cancel and close, with a delivery left") {
            cancel();
            deliveries.pop_back();
            unsettled_count = 1;
            acknowledge_all();
            close();
        }
        CHECK(requeued_count() == unsettled_count);
    }
}

} // namespace
} // namespace taskwire::test

#include <doctest/doctest.h>

#include <taskwire/proto/silent_node.hpp>

/// When a client leaves a node that confirms nothing.
namespace taskwire::proto {
namespace {

using namespace std::chrono_literals;

constexpr channel_id orders_channel{1, 1};
constexpr channel_id audit_channel{2, 2};

/// A client with a patience of 15 s, whose messages take 100 bytes each.
struct watched_client {
    explicit watched_client(std::size_t host_count = 3) : detector(host_count) {}

    event::settled publish(channel_id channel = orders_channel, duration patience = 15s) {
        queued_bytes += 100;
        ++sequence;
        detector.on_published({channel, sequence, queued_bytes, patience});
        if (is_writing)
            connection.written_bytes = queued_bytes;
        return {channel, sequence, sequence};
    }
    /// Returns true as soon as the client leaves.
    bool leaves_within(duration time) {
        for (const time_point end = now + time; now < end && detector.is_waiting();)
            if (now += detector.check_interval(); detector.on_check(connection, now))
                return true;
        return false;
    }
    bool leaves_on_time() { return !leaves_within(15s) && leaves_within(1s); }
    bool leaves_host(std::size_t host) {
        detector.on_connected(host);
        publish();
        return leaves_within(5min);
    }

    silent_node_detector detector;
    silent_node_detector::connection_sample connection;
    time_point now = time_point{} + 1h;
    std::uint64_t sequence = 0;
    std::uint64_t queued_bytes = 0;
    bool is_writing = true;
};

TEST_CASE_FIXTURE(watched_client,
                  "an idle client needs no checks, and its idle time is no silence") {
    CHECK_FALSE(detector.is_waiting());
    detector.on_settled(publish());
    CHECK_FALSE(detector.is_waiting());
    now += 1h;
    publish();
    CHECK(leaves_on_time());
}

TEST_CASE_FIXTURE(watched_client, "the wait begins when a message is fully written") {
    is_writing = false;
    publish();
    connection.written_bytes = 99;
    CHECK_FALSE(leaves_within(5min));
    publish(); // a node under flow control never reads this one
    connection.written_bytes = 100;
    CHECK(leaves_on_time());
}

TEST_CASE_FIXTURE(watched_client, "further publishes do not extend the wait") {
    for (int count = 0; count < 15; ++count) {
        publish();
        REQUIRE_FALSE(leaves_within(1s));
    }
    CHECK(leaves_within(1s));
}

TEST_CASE_FIXTURE(watched_client, "each answer restarts the wait for the rest of a batch") {
    auto first = publish();
    publish();
    CHECK_FALSE(leaves_within(14s));
    SUBCASE("a confirm") {}
    SUBCASE("a nack") {
        first.nacked = true;
    }
    detector.on_settled(first);
    CHECK(leaves_on_time());
}

TEST_CASE_FIXTURE(watched_client, "one slow queue beside a healthy one moves nobody") {
    for (const channel_id healthy : {orders_channel, audit_channel}) {
        publish(orders_channel);
        detector.on_settled(publish(healthy));
        CHECK_FALSE(leaves_within(5min));
    }
}

TEST_CASE_FIXTURE(watched_client, "a late confirm of the slow queue excuses no later message") {
    const auto slow = publish();
    detector.on_settled(publish());
    publish();
    detector.on_settled(slow);
    CHECK(leaves_on_time());
}

TEST_CASE_FIXTURE(watched_client, "an alarm is no silence, and the wait begins anew after it") {
    publish();
    CHECK_FALSE(leaves_within(14s));
    connection.is_held_up = true;
    CHECK_FALSE(leaves_within(5min));
    connection.is_held_up = false;
    CHECK(leaves_on_time());
}

TEST_CASE_FIXTURE(watched_client, "the wait is suspended while the node sends no heartbeats") {
    publish();
    CHECK_FALSE(leaves_within(10s));
    connection.is_frozen = true;
    CHECK_FALSE(leaves_within(5min));
    connection.is_frozen = false;
    CHECK_FALSE(leaves_within(4s));
    CHECK(leaves_within(2s));
}

TEST_CASE_FIXTURE(watched_client, "a stalled process does not blame its node") {
    publish();
    CHECK_FALSE(leaves_within(2s));
    now += 1h;
    CHECK_FALSE(leaves_within(10s));
}

TEST_CASE_FIXTURE(watched_client, "each message has the patience of its own publisher") {
    publish(audit_channel, duration::max());
    CHECK_FALSE(leaves_within(5min));
    publish();
    CHECK(leaves_on_time());
}

TEST_CASE_FIXTURE(watched_client, "the messages of a closed channel are not awaited") {
    publish(audit_channel);
    detector.on_channel_closed(audit_channel);
    CHECK_FALSE(detector.is_waiting());
}

TEST_CASE_FIXTURE(watched_client, "each host is tried once, until a message is confirmed") {
    CHECK(leaves_host(0));
    CHECK(leaves_host(1));
    CHECK_FALSE(leaves_host(2));
    auto refused = publish();
    refused.nacked = true;
    detector.on_settled(refused);
    CHECK_FALSE(leaves_host(0)); // after a loss for another reason
    detector.on_settled(publish());
    CHECK(leaves_host(0));
}

TEST_CASE_FIXTURE(watched_client, "a client stays if it can reach only the host that it has left") {
    CHECK(leaves_host(0));
    CHECK_FALSE(leaves_host(0));
}

TEST_CASE("a client with one host never leaves it") {
    CHECK_FALSE(watched_client{1}.leaves_host(0));
}

} // namespace
} // namespace taskwire::proto

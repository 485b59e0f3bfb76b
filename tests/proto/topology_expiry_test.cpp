#include <doctest/doctest.h>

#include <string>

#include <taskwire/proto/topology.hpp>

/// Which queues with x-expires a replay declares again.
namespace taskwire::proto {
namespace {

using namespace std::chrono_literals;

/// Declares queues that expire after a minute, each with one binding.
struct session_gateway {
    template <class Method>
    void note(const Method& method, std::string_view server_name = "amq.gen-1") {
        const auto reply = encode_method(spec::queue::declare_ok{.queue = server_name});
        record.note(channel, encode_method(method), reply.arguments, now);
    }
    void add_session(const std::string& queue, bool is_exclusive = false) {
        const table expiry{{"x-expires", 1min}};
        note(spec::queue::declare{
            .queue = queue, .durable = false, .exclusive = is_exclusive, .arguments = expiry});
        note(spec::queue::bind{.queue = queue.empty() ? "amq.gen-1" : queue, .exchange = "events"});
    }
    /// Returns how many requests restore the topology after a loss.
    std::size_t recover(duration outage = 1s) {
        record.connection_lost(now);
        now += outage;
        record.begin_replay();
        while (record.next_step())
            record.step_succeeded(
                encode_method(spec::queue::declare_ok{.queue = "amq.gen-2"}).arguments);
        record.connection_restored(now);
        return record.replay().restored;
    }

    channel_id channel{1, 1};
    topology record;
    time_point now = time_point{} + 1h;
};

TEST_CASE_FIXTURE(session_gateway, "an unused queue is forgotten with its bindings") {
    note(spec::queue::declare{.queue = "lasting", .durable = false});
    add_session("session");
    now += 59s;
    CHECK(recover() == 3);
    // The replay does not count as a use of the queue, so it has not restarted the expiry time.
    now += 1s;
    CHECK(recover() == 1);
    CHECK(record.size() == 1);
}

TEST_CASE_FIXTURE(session_gateway, "each use keeps a queue for its expiry time") {
    add_session("session");
    now += 1h; // another client's consumer keeps it alive
    const spec::basic::get get{.queue = "session"};
    SUBCASE("a declaration") {
        add_session("session");
    }
    SUBCASE("a passive declaration") {
        note(spec::queue::declare{.queue = "session", .passive = true, .durable = false});
    }
    SUBCASE("a get") {
        note(get);
    }
    SUBCASE("a get from the last declared queue") {
        note(spec::basic::get{});
    }
    SUBCASE("a get without an answer") {
        record.note_failure(channel, encode_method(get), errc::request_timed_out, now);
    }
    SUBCASE("the end of a consumer") {
        record.consumer_opened("session");
        record.consumer_closed("session", true, now);
    }
    now += 59s;
    CHECK(recover() == 2);
    now += 1s;
    CHECK(recover() == 0);
}

TEST_CASE_FIXTURE(session_gateway, "finding a queue missing is no use of it") {
    add_session("session");
    record.consumer_opened("session");
    now += 1h;
    CHECK(recover() == 2);
    record.consumer_closed("session", false, now);
    record.note_failure(channel, encode_method(spec::basic::get{.queue = "session"}),
                        reply_code::not_found, now);
    CHECK(recover() == 0);
}

TEST_CASE_FIXTURE(session_gateway, "a queue is restored at any age") {
    SUBCASE("if it is exclusive") {
        add_session("session", true);
    }
    SUBCASE("if it has a consumer that has not subscribed yet") {
        add_session("session");
        record.consumer_opened("session");
    }
    SUBCASE("if it has a consumer and a new name") {
        add_session("");
        record.consumer_opened("amq.gen-1");
    }
    SUBCASE("if it was declared again without an expiry") {
        add_session("session");
        note(spec::queue::declare{.queue = "session", .durable = false});
    }
    for (int loss = 0; loss < 2; ++loss) {
        now += 1h;
        CHECK(recover() == 2);
    }
}

TEST_CASE_FIXTURE(session_gateway, "an outage does not age a queue") {
    add_session("session");
    now += 30s;
    record.connection_lost(now);
    now += 1h; // then the first replay loses its connection
    CHECK(recover(1h) == 2);
    now += 29s;
    CHECK(recover() == 2);
    now += 1s;
    CHECK(recover() == 0);
}

TEST_CASE_FIXTURE(session_gateway, "a deleted queue leaves no expiry behind") {
    add_session("session");
    note(spec::queue::delete_{.queue = "session"});
    note(spec::queue::declare{.queue = "session", .durable = false});
    now += 1h;
    CHECK(recover() == 1);
}

TEST_CASE_FIXTURE(session_gateway, "the record of a queue per session is bounded without a loss") {
    add_session("consumed");
    record.consumer_opened("consumed");
    for (int session = 0; session < 3'000; ++session) {
        now += 1s;
        add_session(std::to_string(session));
    }
    CHECK(record.size() == 2 * (1'024 + 1));
    CHECK(recover() == 2 * (60 + 1));
}

TEST_CASE_FIXTURE(session_gateway, "that bound drops no queue before its time") {
    for (int session = 0; session < 2'000; ++session)
        add_session(std::to_string(session));
    CHECK(recover() == 4'000);
}

} // namespace
} // namespace taskwire::proto

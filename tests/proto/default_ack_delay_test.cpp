// Without a delay of their own, acknowledgements wait only where that raises the rate.
#include <doctest/doctest.h>

#include <optional>
#include <string>

#include "consuming.hpp"

namespace taskwire::test {
namespace {

using namespace std::chrono_literals;

/// A consumer that has just finished delivery 1, which has followed a pause.
class busy_consumer {
  public:
    explicit busy_consumer(std::uint16_t prefetch, duration round_trip = 100us) {
        talk.handshake({2047, 131'072, 60}).client([](world& state) { state.open(); });
        answer("1 channel.open", spec::channel::open_ok{}, round_trip);
        ask(spec::basic::qos{.prefetch_count = prefetch});
        answer("1 basic.qos...", spec::basic::qos_ok{}, round_trip);
        ask(spec::basic::consume{.queue = "q", .consumer_tag = "c"});
        answer("1 basic.consume...", spec::basic::consume_ok{"c"}, 1s);
        receive(1, 1).finish(1, 1).talk.expect(single_ack(1));
    }

    busy_consumer& receive(int first_tag, int last_tag, bool redelivered = false) {
        for (int tag = first_tag; tag <= last_tag; ++tag) {
            const deliver head{"c", static_cast<std::uint64_t>(tag), redelivered, "", "q"};
            talk.server(message(1, head, "")).event("delivery...");
        }
        return *this;
    }

    busy_consumer& finish(int first_tag, int last_tag, duration handler_time = 1us,
                          std::optional<std::chrono::milliseconds> delay = {}) {
        talk.client([=](world& state) {
            for (int tag = first_tag; tag <= last_tag; ++tag) {
                state.now += handler_time;
                REQUIRE(!state.machine.ack_delayed(one, static_cast<std::uint64_t>(tag), delay,
                                                   state.now));
            }
        });
        return *this;
    }

    busy_consumer& finish_up_to(std::uint64_t tag) {
        talk.client([tag](world& state) {
            REQUIRE(!state.machine.ack_up_to_delayed(one, tag, {}, state.now));
        });
        return *this;
    }

    /// Expects the frame without any further wait.
    busy_consumer& expect(const std::string& frame) {
        talk.expect(frame);
        return *this;
    }

    script talk;

  private:
    template <class Method>
    void ask(const Method& request) {
        talk.client([request](world& state) { state.request(one, request); });
    }
    template <class Method>
    void answer(const std::string& request, const Method& reply, duration round_trip) {
        talk.expect(request).pass(round_trip).server(method(1, reply)).event("reply...");
    }
};

TEST_CASE("quick acknowledgements leave when they make up the whole prefetch") {
    busy_consumer consumer{16};
    consumer.receive(2, 10).finish(2, 10).talk.pass(1ms);
    consumer.receive(11, 17).finish(11, 17).expect(merged_ack(17)).talk.replay_once();
}

TEST_CASE("so do those with a delay of their own") {
    busy_consumer consumer{16};
    consumer.receive(2, 17).finish(2, 16, 1us, 1s).finish(17, 17, 1us, 1s);
    consumer.expect(merged_ack(17)).talk.replay_once();
}

TEST_CASE("quick acknowledgements leave after two milliseconds") {
    busy_consumer consumer{16};
    consumer.receive(2, 4).finish(2, 4, 0us).talk.pass(1999us).pass(1us);
    consumer.expect(merged_ack(4)).talk.replay_once();
}

TEST_CASE("a large prefetch is acknowledged in equal parts") {
    busy_consumer consumer{200};
    consumer.receive(2, 201).finish(2, 100).finish(101, 101).expect(merged_ack(101));
    consumer.finish(102, 200).finish(201, 201).expect(merged_ack(201)).talk.replay_once();
}

TEST_CASE("acknowledgements of several deliveries wait for each other too") {
    busy_consumer consumer{16};
    consumer.receive(2, 17).finish_up_to(9).finish(12, 12).finish_up_to(17);
    consumer.expect(merged_ack(17)).talk.replay_once();
}

TEST_CASE("a thread that wakes late does not end the wait") {
    busy_consumer consumer{16};
    consumer.receive(2, 17).finish(2, 17).expect(merged_ack(17));
    consumer.receive(18, 33).finish(18, 18, 500us).finish(19, 33).expect(merged_ack(33));
    consumer.talk.replay_once();
}

TEST_CASE("an acknowledgement does not wait") {
    busy_consumer consumer{16};
    SUBCASE("with a prefetch of 1") {
        consumer = busy_consumer{1};
        consumer.receive(2, 2).finish(2, 2).expect(single_ack(2));
    }
    SUBCASE("if the handlers are slower than the broker") {
        consumer.receive(2, 17);
        for (int tag = 2; tag <= 17; ++tag)
            consumer.finish(tag, tag, 100us).expect(single_ack(tag));
    }
    SUBCASE("after a slow handler, however quick the earlier and the later ones are") {
        consumer.receive(2, 17).finish(2, 17).expect(merged_ack(17));
        consumer.receive(18, 33).finish(18, 18, 2ms).expect(single_ack(18));
        consumer.finish(19, 32, 0us).expect(merged_ack(32));
    }
    SUBCASE("for a redelivery") {
        consumer.receive(2, 3, /*redelivered=*/true).finish(2, 2).expect(single_ack(2));
    }
    SUBCASE("in a trickle of messages") {
        for (int tag = 2; tag <= 5; ++tag) {
            consumer.talk.pass(3ms);
            consumer.receive(tag, tag).finish(tag, tag).expect(single_ack(tag));
        }
    }
    SUBCASE("for a distant broker") {
        consumer = busy_consumer{16, 1ms};
        consumer.receive(2, 17).finish(2, 2).expect(single_ack(2));
    }
    consumer.talk.replay_once();
}

} // namespace
} // namespace taskwire::test

#include <doctest/doctest.h>

#include <numeric>
#include <vector>

#include "consuming.hpp"

namespace taskwire::test {
namespace {

using namespace std::chrono_literals;

script::action delayed_acks_of(std::vector<std::uint64_t> tags,
                               std::chrono::milliseconds delay = 10ms) {
    return [tags = std::move(tags), delay](world& w) {
        for (const auto tag : tags)
            REQUIRE(!w.machine.ack_delayed(one, tag, delay, w.now));
    };
}

script four_with_prefetch(std::uint16_t prefetch) {
    auto talk = four();
    talk.client(
        [prefetch](world& w) { w.request(one, spec::basic::qos{.prefetch_count = prefetch}); });
    return talk.expect("1 basic.qos...").server(method(1, spec::basic::qos_ok{})).event("reply...");
}

TEST_CASE("delayed acknowledgements leave at the first one's deadline, in one frame") {
    auto talk = four();
    talk.client(delayed_acks_of({3})).pass(9ms).client(delayed_acks_of({1, 2})).check(waiting(1));
    talk.check([](world& w) { CHECK(w.machine.deadline() == w.now + 1ms); });
    talk.pass(1ms).expect(merged_ack(3));
    talk.client(delayed_acks_of({4})).pass(9ms).pass(1ms).expect(single_ack(4)).replay();
}

TEST_CASE("delayed acknowledgements of slow deliveries leave at half of the prefetch") {
    auto talk = four_with_prefetch(7);
    talk.client(delayed_acks_of({1, 2})).client(delayed_acks_of({3})).expect(merged_ack(3));
    talk.check([](world& w) { CHECK(w.machine.deadline() > w.now + 10ms); }).replay_once();
    for (std::uint16_t prefetch = 1; prefetch <= 3; ++prefetch)
        four_with_prefetch(prefetch)
            .client(delayed_acks_of({1}))
            .expect(single_ack(1))
            .replay_once();
}

TEST_CASE("without a prefetch limit or a time limit, 128 acknowledgements wait for each other") {
    auto talk = consuming();
    for (int tag = 1; tag <= 128; ++tag)
        talk.server(delivery(static_cast<std::uint64_t>(tag))).event(delivered(tag));
    std::vector<std::uint64_t> tags(127);
    std::iota(tags.begin(), tags.end(), 1);
    talk.client(delayed_acks_of(tags, std::chrono::milliseconds::max())).pass(20s);
    talk.client(delayed_acks_of({128})).expect(merged_ack(128)).replay_once();
}

TEST_CASE("an acknowledgement after the deadline does not wait for a late timer") {
    auto talk = four();
    talk.client(delayed_acks_of({1})).client([](world& w) {
        w.now += 10ms;
        delayed_acks_of({2})(w);
    });
    talk.expect(merged_ack(2)).replay_once();
}

TEST_CASE("delayed acknowledgements are not merged across an outstanding delivery") {
    auto talk = four();
    talk.client(delayed_acks_of({4, 2, 1})).pass(10ms);
    talk.expect(merged_ack(2)).expect(single_ack(4)).replay_once();
}

TEST_CASE("no acknowledgement waits while an outstanding delivery is a whole prefetch behind") {
    auto talk = four_with_prefetch(4);
    talk.client(delayed_acks_of({4})).pass(10ms).expect(single_ack(4));
    talk.server(delivery(5)).event(delivered(5)).client(delayed_acks_of({5})).expect(single_ack(5));
    talk.client(delayed_acks_of({1, 2})).expect(merged_ack(2));
    talk.server(delivery(6)).event(delivered(6)).client(delayed_acks_of({6}));
    talk.pass(10ms).expect(single_ack(6)).replay_once();
}

TEST_CASE("a delayed acknowledgement cannot be repeated") {
    auto talk = four();
    talk.client(delayed_acks_of({1})).client([](world& w) {
        CHECK(w.machine.ack_delayed(one, 1, 10ms, w.now) == errc::unknown_delivery_tag);
    });
    talk.pass(10ms).expect(single_ack(1)).replay_once();
}

TEST_CASE("an immediate acknowledgement does not extend an earlier frame over a delayed one") {
    auto talk = four();
    talk.client([](world& w) {
        REQUIRE(!w.machine.ack_merged(one, 1));
        delayed_acks_of({2})(w);
        REQUIRE(!w.machine.ack_merged(one, 3));
    });
    talk.expect(merged_ack(2)).expect(single_ack(3)).pass(10ms).replay_once();
}

TEST_CASE("any other frame of the channel follows the delayed acknowledgements") {
    auto talk = four();
    talk.client(delayed_acks_of({2, 3}));
    const auto expect_acks = [&]() -> script& {
        return talk.expect(single_ack(2)).expect(single_ack(3));
    };
    const auto command = [&](script::action action) -> script& {
        talk.client(std::move(action));
        return expect_acks();
    };
    SUBCASE("a requeue of the delivery before them") {
        command([](world& w) {
            CHECK(!w.machine.send(one, reject{1}));
        }).expect("1 basic.reject...");
    }
    SUBCASE("a requeue of all") {
        command([](world& w) {
            CHECK(!w.machine.send(one, nack{4, true}));
        }).expect("1 basic.nack...");
    }
    SUBCASE("an unwanted delivery") {
        command([](world& w) { w.machine.hand_back(one, 1); }).expect("1 basic.nack...");
    }
    SUBCASE("a request") {
        command([](world& w) {
            w.request(one, spec::basic::cancel{"c"});
        }).expect("1 basic.cancel...");
    }
    SUBCASE("a cancel without a reply") {
        command([](world& w) { w.machine.cancel_no_wait(one, "c"); }).expect("1 basic.cancel...");
    }
    SUBCASE("a message") {
        command([](world& w) {
            CHECK(!w.machine.publish(one, {.mandatory = false}, {}, std::string_view{}).error);
        });
        talk.expect("1 basic.publish...").expect("1 header...");
    }
    SUBCASE("the channel's close") {
        command([](world& w) { w.machine.close_channel(one, w.now); }).expect("1 channel.close...");
    }
    SUBCASE("the connection's close") {
        command([](world& w) { w.machine.close(w.now); }).expect("0 connection.close...");
        talk.event("channel...");
    }
    SUBCASE("the answer to the broker's cancel") {
        talk.server(method(1, spec::basic::cancel{"c"}));
        expect_acks().expect("1 basic.cancel-ok...").expect("1 basic.cancel...");
        talk.expect("1 basic.nack delivery_tag=1...").expect("1 basic.nack delivery_tag=4...");
        talk.event("...");
    }
    talk.pass(10ms).replay_once();
}

TEST_CASE("delayed acknowledgements end with their channel") {
    auto talk = four();
    talk.client(delayed_acks_of({1})).server(method(1, spec::channel::close{406, "late"}));
    talk.expect("1 channel.close-ok").event("channel...").pass(10ms).replay_once();
}

TEST_CASE("no acknowledgement is delayed in a transaction, or while a reply is due") {
    auto talk = four();
    talk.client([](world& w) { w.request(one, spec::tx::select{}); }).expect("1 tx.select");
    talk.server(method(1, spec::tx::select_ok{})).event("reply...");
    talk.client(delayed_acks_of({1})).expect(single_ack(1)).replay_once();

    talk = four();
    talk.client([](world& w) { w.request(one, spec::basic::qos{}); }).expect("1 basic.qos");
    talk.client(delayed_acks_of({1})).expect(single_ack(1)).replay_once();
}

TEST_CASE("an acknowledgement frees its part of the prefetch") {
    const auto uses = [](std::size_t count) {
        return [count](world& w) { CHECK(w.machine.used_prefetch(one) == count); };
    };
    auto talk = four();
    talk.check(uses(4)).client([](world& w) { CHECK(!w.machine.send(one, ack{2, false})); });
    talk.expect(single_ack(2)).check(uses(3)).replay_once();
}

} // namespace
} // namespace taskwire::test

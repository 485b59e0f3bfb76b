#include <doctest/doctest.h>

#include <vector>

#include "consuming.hpp"

namespace taskwire::test {
namespace {

/// Acknowledges the tags without a write in between.
script::action acks_of(std::vector<std::uint64_t> tags) {
    return [tags = std::move(tags)](world& w) {
        for (const auto tag : tags)
            REQUIRE(!w.machine.ack_merged(one, tag));
    };
}

TEST_CASE("consecutive acknowledgements of one write become one frame") {
    four().client(acks_of({1, 2, 3})).expect(merged_ack(3)).check(waiting(1)).replay_once();
}

TEST_CASE("acknowledgements are not merged across an outstanding delivery") {
    four().client(acks_of({1, 3})).expect(single_ack(1)).expect(single_ack(3)).replay_once();
    four().client(acks_of({2, 3})).expect(single_ack(2)).expect(single_ack(3)).replay_once();
    four().client(acks_of({2, 1, 3, 4})).expect(single_ack(2)).expect(merged_ack(4)).replay_once();
}

TEST_CASE("acknowledgements are not merged across a tag that has not arrived") {
    auto talk = consuming();
    talk.server(delivery(1) + delivery(3)).event(delivered(1)).event(delivered(3));
    talk.client(acks_of({1, 3})).expect(single_ack(1)).expect(single_ack(3)).replay_once();
}

TEST_CASE("acknowledgements are not merged across another frame") {
    auto talk = four();
    talk.client([](world& w) {
        acks_of({1})(w);
        REQUIRE(!w.machine.send(one, ack{2}));
        acks_of({3, 4})(w);
    });
    talk.expect(single_ack(1)).expect(single_ack(2)).expect(merged_ack(4)).replay_once();
}

TEST_CASE("an acknowledgement that the socket may be reading is not changed") {
    auto talk = four();
    talk.client([](world& w) {
        acks_of({1})(w);
        REQUIRE(!w.machine.output().empty());
        // The nack has the same size as the ack, so it ends at the same offset of its buffer.
        REQUIRE(!w.machine.send(one, nack{2, false, false}));
        acks_of({3})(w);
    });
    talk.expect(single_ack(1)).expect("1 basic.nack delivery_tag=2...").expect(single_ack(3));
    talk.replay_once();
}

TEST_CASE("a cancelled consumer's deliveries are merged neither with the next one's nor skipped") {
    auto talk = four();
    talk.client([](world& w) {
        w.machine.cancel_no_wait(one, "c");
        w.request(one, spec::basic::consume{.queue = "q", .consumer_tag = "d"});
    });
    talk.expect("1 basic.cancel...").expect("1 basic.consume...");
    talk.server(method(1, spec::basic::consume_ok{"d"}) + delivery(5, "d") + delivery(6, "d"));
    talk.event("reply...").event(delivered(5, "d")).event(delivered(6, "d"));
    SUBCASE("while they are outstanding") {
        talk.client(acks_of({5, 6})).expect(single_ack(5)).expect(single_ack(6));
    }
    SUBCASE("in one run") {
        talk.client(acks_of({1, 2, 3, 4, 5, 6})).expect(merged_ack(4)).expect(merged_ack(6));
    }
    talk.replay_once();
}

TEST_CASE("acknowledgements that wait for a cancel are not merged into an earlier one") {
    auto talk = four();
    talk.client([](world& w) { w.request(one, spec::basic::qos{}); }).expect("1 basic.qos");
    talk.client([](world& w) {
        acks_of({1})(w);
        w.request(one, spec::basic::cancel{"c"});
        REQUIRE(!w.machine.send(one, nack{2}));
        acks_of({3})(w);
    });
    talk.expect(single_ack(1)).replay_once();
}

TEST_CASE("a merged frame is one pending settlement") {
    auto talk = consuming();
    std::vector<std::uint64_t> tags;
    for (int tag = 1; tag <= 40; ++tag)
        talk.server(delivery(tags.emplace_back(tag))).event(delivered(tag));
    talk.client(acks_of(tags)).expect(merged_ack(40));
    talk.check([](world& w) { CHECK(!w.machine.may_hold_back_settlements(one)); }).replay_once();
}

} // namespace
} // namespace taskwire::test

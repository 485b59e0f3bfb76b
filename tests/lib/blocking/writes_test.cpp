#include "played.hpp"

/// When the messages and acknowledgements of blocking calls are written.
namespace taskwire::test {

TEST_SUITE_BEGIN("scripted");

TEST_CASE("a batch's messages leave without a further call") {
    played with;
    const blocking::batch batch{with.open_publisher()};
    for (const auto* body : {"a", "b", "c"}) {
        batch.publish({}, {}, body);
        CHECK(with.far.expect_message().body == body);
    }
    with.far.send(1, basic::ack{3, true});
}

TEST_CASE("a batch waits for its window, writes once, and names what is not confirmed") {
    played with{no_deputy};
    const blocking::batch batch{with.open_publisher({.unconfirmed_count_max = 3})};
    for (const auto index : {0U, 1U, 2U})
        CHECK(batch.publish({}, {}, "m") == index);
    CHECK(!with.far.has_next_frame());
    CHECK(says(thrown_by([&] { return batch.publish({}, {}, "m", 5ms); }), "room"));
    CHECK(thrown_by([&] { return batch.wait(5ms); }).code() == errc::request_timed_out);
    for (int i = 0; i < 3; ++i)
        with.far.expect_message();
    with.far.send(1, basic::nack{3});
    with.far.send(1, basic::ack{2});
    with.far.send(1, basic::nack{1});
    const auto failed = batch.wait();
    REQUIRE(failed.size() == 2);
    CHECK(failed[0].index == 0);
    CHECK(failed[1].index == 2);
    CHECK(batch.publish({.routing_key = std::string(256, 'x')}, {}, "m") == 3);
    CHECK(batch.take_unconfirmed().at(0).outcome.code() == errc::string_too_long);
}

TEST_CASE("a batch writes half of its window early, but seldom while that is in vain") {
    played with{no_deputy};
    const blocking::batch batch{with.open_publisher({.unconfirmed_count_max = 2})};
    std::uint64_t count = 0;
    const auto publish = [&] { count = batch.publish({}, {}, "m") + 1; };
    const auto confirm_while_it_waits = [&](int unread, std::uint64_t left_open) {
        const auto last = count - left_open;
        auto next = aside(publish);
        while (unread-- > 0)
            with.far.expect_message();
        with.far.send(1, basic::ack{last, true});
        next.get();
    };
    publish();
    for (int window = 1; window < 8; ++window) {
        CHECK(!with.far.has_next_frame());
        publish();
        confirm_while_it_waits(2, 0);
    }
    with.far.expect_message(); // the eighth window is tried in halves
    publish();
    confirm_while_it_waits(1, 1);
    confirm_while_it_waits(1, 1);
    with.far.expect_message(); // the answers come apart
    with.far.send(1, basic::ack{count, true});
}

// Those of a slow caller leave even earlier: see session::early_write_after.
TEST_CASE("a consumer writes the acknowledgements of half of its window early") {
    played with{no_deputy};
    const auto consumer = with.open_consumer(); // with a window of nine
    CHECK(!consumer.next_within(0ms));
    for (std::uint64_t tag = 1; tag <= 9; ++tag)
        with.deliver(tag, "m");
    const auto publisher = with.open_publisher(); // its answers come behind all deliveries
    for (int i = 0; i < 4; ++i)
        CHECK(consumer.ack(consumer.next().value()) == settle_result::sent);
    for (std::uint64_t last_tag = 0; last_tag != 4;) {
        const basic::ack written = *with.far.expect<basic::ack>().method;
        CHECK(written.multiple == (written.delivery_tag != last_tag + 1));
        last_tag = written.delivery_tag;
    }
}

TEST_SUITE_END();

} // namespace taskwire::test

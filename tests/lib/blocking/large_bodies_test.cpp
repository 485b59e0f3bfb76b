#include "played.hpp"

/// The lifetime of large bodies that blocking calls borrow, move or copy.
namespace taskwire::test {

TEST_SUITE_BEGIN("scripted");

TEST_CASE("a publish that times out keeps no reference to its large body") {
    played pair;
    const auto publisher = pair.open_publisher({.unconfirmed_count_max = 1});
    auto body = std::make_unique<std::string>(100'000, 'a');
    auto late = aside([&] { return publisher.publish({}, {}, *body, 20ms); });
    CHECK(pair.far.expect_message().body == *body);
    CHECK(late.get().status() == kind::unknown);
    CHECK(publisher.publish({}, {}, *body, 20ms).status() == kind::refused);
    body = nullptr;
    auto next = aside([&] { return publisher.publish({}, {}, "next"); });
    pair.far.send(1, basic::ack{1});
    CHECK(pair.far.expect_message().body == "next");
    pair.far.send(1, basic::ack{2});
    CHECK(next.get().confirmed());
}

TEST_CASE("a large body is written whole, even if its message has timed out") {
    played pair;
    const blocking::batch batch{pair.open_publisher({.confirm_timeout = 20ms})};
    constexpr std::size_t size = 12'000'000; // more than the sockets take
    batch.publish({}, {}, std::string(size, 'a'));
    CHECK(batch.wait().at(0).outcome.status() == kind::unknown);
    CHECK((pair.far.expect_message().body == std::string(size, 'a')));
}

TEST_CASE("large bodies that are borrowed, moved in or copied are sent again after a loss") {
    played pair;
    const auto publisher = pair.open_publisher();
    const blocking::batch batch{publisher};
    const auto body_of = [](char letter) { return std::string(20'000, letter); };
    auto moved = body_of('m');
    auto copied = body_of('c');
    batch.publish({}, {}, std::move(moved));
    CHECK(moved.empty()); // NOLINT(*-use-after-move): that shows that it was not copied
    copied.reserve(1'000'000);
    batch.publish({}, {}, std::move(copied));
    CHECK(copied.size() == 20'000); // NOLINT(*-use-after-move): its spare capacity is not kept
    copied.assign(copied.size(), '-');
    auto borrowing = aside([&] { return publisher.publish({}, {}, body_of('b')); });
    const auto expect_bodies = [&] {
        for (const char letter : {'m', 'c', 'b'})
            CHECK((pair.far.expect_message().body == body_of(letter)));
    };
    expect_bodies();
    pair.far.hang_up();
    pair.accept();
    played::accept_publisher(pair.far);
    expect_bodies();
    pair.far.send(1, basic::ack{3, true});
    CHECK(borrowing.get().confirmed());
    CHECK(batch.wait().empty());
}

TEST_SUITE_END();

} // namespace taskwire::test

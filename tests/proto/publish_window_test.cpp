#include "publish_window.hpp"

#include <support/allocations.hpp>

using namespace taskwire;
using namespace taskwire::test;
using namespace std::chrono_literals;

TEST_CASE("below the window a message goes out at once, above it waits, order is kept") {
    publisher_options options;
    options.unconfirmed_count_max = 2;
    options.waiting_count_max = 2;
    publishing with{options};
    for (const char* each : {"1", "2", "3", "4", "5"})
        with.publish(each);
    CHECK(with.ended() == words{"5 does not fit"});
    CHECK(with.sent() == words{"1", "2"});
    with.settle(2, 2); // the first still counts
    CHECK(with.ended() == words{"2 confirmed"});
    CHECK_FALSE(with.window.admits(0)); // 3 comes first
    CHECK(with.sent() == words{"3"});
    with.settle(1, 3);
    CHECK(with.ended() == words{"1 confirmed", "3 confirmed"});
    CHECK(with.sent() == words{"4"});
    CHECK(with.window.unconfirmed_count() == 1);
    CHECK(with.window.awaited_count() == 1);
}

TEST_CASE("the window counts bytes, those of the next message too; a large one goes alone") {
    publisher_options options;
    options.unconfirmed_bytes_max = 100;
    options.waiting_bytes_max = 50;
    publishing with{options};
    with.publish("large", 120);
    CHECK(with.sent() == words{"large"});
    CHECK_FALSE(with.window.admits(1));
    with.publish("60", 60); // above waiting_bytes_max: allowed for one
    with.publish("1", 1);
    CHECK(with.ended() == words{"1 does not fit"});
    with.settle(1, 1);
    CHECK(with.sent() == words{"60"});
    CHECK(with.window.admits(40));
    CHECK_FALSE(with.window.admits(41));
    with.publish("41", 41);
    with.publish("9", 9);
    with.publish("2", 2);
    CHECK(with.ended() == words{"large confirmed", "2 does not fit"});
    CHECK(with.sent().empty());
    with.settle(2, 2);
    CHECK(with.sent() == words{"41", "9"});
}

TEST_CASE("each message has the broker's answer, once") {
    publishing with;
    for (const char* each : {"1", "2", "3", "4"})
        with.publish(each);
    const auto third = with.window.on_returned(3);
    CHECK(with.names[third.value_or(0)] == "3");
    CHECK_FALSE(with.window.on_returned(9));
    with.settle(2, 2, true);
    with.settle(1, 4);
    with.settle(1, 4);
    CHECK(with.ended() == words{"2 nacked", "1 confirmed", "3 returned", "4 confirmed"});
    CHECK(with.window.awaited_count() == 0);
}

TEST_CASE("what is cancelled while it waits is not sent, and takes no place") {
    auto options = again();
    options.unconfirmed_count_max = 1;
    options.waiting_count_max = 2;
    options.waiting_bytes_max = 10;
    publishing with{options};
    for (const char* each : {"1", "2", "3"})
        with.publish(each, 5);
    with.cancel("2");
    CHECK(with.ended() == words{"2 refused"});
    with.publish("4", 5);
    with.cancel("4");
    CHECK(with.ended() == words{"4 refused"});
    with.lose(); // 1 and 3 wait
    CHECK_FALSE(with.window.may_wait(0));
    with.cancel("1");
    CHECK(with.ended() == words{"1 unknown"});
    CHECK(with.window.may_wait(5));
    with.open();
    CHECK(with.sent() == words{"1", "3"});
}

TEST_CASE("what is cancelled once sent takes room until it is settled, and is not sent again") {
    auto options = again();
    options.unconfirmed_count_max = 2;
    publishing with{options};
    for (const char* each : {"1", "2", "3"})
        with.publish(each);
    with.cancel("1");
    CHECK(with.ended() == words{"1 unknown"});
    CHECK(with.window.awaited_count() == 2);
    CHECK_FALSE(with.window.on_returned(1));
    CHECK(with.sent() == words{"1", "2"});
    SUBCASE("settled") {
        with.settle(1, 1);
        CHECK(with.ended().empty());
        CHECK(with.sent() == words{"3"});
    }
    SUBCASE("lost") {
        with.lose();
        with.open();
        CHECK(with.sent() == words{"2", "3"});
        CHECK(with.ended().empty());
    }
}

TEST_CASE("what is not confirmed in time is unknown, what was not sent in time is refused") {
    publisher_options options;
    options.unconfirmed_count_max = 1;
    options.confirm_timeout = 10s;
    publishing with{options};
    with.publish("1");
    with.now += 1s;
    with.publish("2");
    CHECK(with.window.deadline() == start + 10s);
    with.window.on_deadline(start + 10s - 1ns);
    CHECK(with.ended().empty());
    with.window.on_deadline(start + 10s);
    CHECK(with.ended() == words{"1 unknown"});
    CHECK(with.sent() == words{"1"}); // it may still be confirmed: no room
    CHECK(with.window.is_overdue());
    CHECK(with.window.deadline() == start + 11s);
    with.window.on_deadline(start + 11s);
    CHECK(with.ended() == words{"2 refused"});
    CHECK(with.window.deadline() == never);
    CHECK_FALSE(with.window.admits(0));
    with.settle(1, 1);
    CHECK(with.window.admits(0));
    CHECK(with.ended().empty());
    CHECK_FALSE(with.window.is_overdue());
    with.publish("3");
    CHECK_FALSE(with.window.is_overdue());
}

TEST_CASE("after the end a loss sends nothing again, and each message has its outcome") {
    auto options = again();
    options.unconfirmed_count_max = 1;
    publishing with{options};
    with.publish("sent");
    with.publish("waits");
    with.window.end();
    CHECK(with.ended() == words{"waits refused"});
    with.lose();
    CHECK(with.ended() == words{"sent unknown"});
    CHECK(with.window.awaited_count() == 0);
}

TEST_CASE("cancel_all ends each message that has no outcome, in order") {
    publishing with{{.unconfirmed_count_max = 3}};
    for (const auto* name : {"a", "b", "c", "d"})
        with.publish(name);
    with.cancel("b");
    CHECK(with.ended() == words{"b unknown"});
    with.window.cancel_all();
    CHECK(with.ended() == words{"a unknown", "c unknown", "d refused"});
    CHECK(with.window.awaited_count() == 0);
}

TEST_CASE("messages allocate nothing once the window is warm") {
    publisher_options options;
    options.unconfirmed_count_max = 8;
    publishing with{options};
    auto& window = with.window;
    std::uint64_t sequence = 0;
    const auto settle_eight = [&] {
        window.on_settled(sequence - 7, sequence, false);
        while (window.poll()) {
        }
    };
    const auto run = [&] {
        for (int round = 0; round < 100; ++round) {
            for (int i = 0; i < 8; ++i)
                window.add_sent({1}, ++sequence, start);
            for (int i = 0; i < 8; ++i)
                window.add({1}, start);
            settle_eight();
            while (const auto next = window.next_to_send())
                window.sent(*next, ++sequence);
            settle_eight();
        }
    };
    run();
    const auto before = test::allocated().count;
    run();
    CHECK(test::allocated().count == before);
}

TEST_CASE("a waiting message that is forgotten is neither sent nor reported") {
    publishing with;
    with.window.forget(with.window.add({.size = 1}, with.now));
    CHECK(with.window.awaited_count() == 0);
    CHECK(with.sent().empty());
    CHECK(with.ended().empty());
}

#include "publish_window.hpp"

using namespace taskwire;
using namespace taskwire::test;
using namespace std::chrono_literals;

TEST_CASE("after a loss what was sent is unknown, what waits goes out on the next channel") {
    publisher_options options;
    options.unconfirmed_count_max = 2;
    publishing with{options};
    for (const char* each : {"1", "2", "3"})
        with.publish(each);
    CHECK(with.sent() == words{"1", "2"});
    with.lose();
    CHECK(with.ended() == words{"1 unknown", "2 unknown"});
    with.open();
    CHECK(with.sent() == words{"3"});
    with.settle(1, 1);
    CHECK(with.ended() == words{"3 confirmed"});
}

TEST_CASE("publish_again: in order, in front of what was never sent") {
    auto options = again();
    options.unconfirmed_count_max = 3;
    publishing with{options};
    for (const char* each : {"1", "2", "3", "4", "5"})
        with.publish(each);
    CHECK(with.sent() == words{"1", "2", "3"});
    CHECK(with.window.on_returned(1));
    with.settle(2, 2);
    CHECK(with.sent() == words{"4"});
    with.lose();
    with.is_open = false;
    with.publish("6");
    CHECK(with.ended() == words{"2 confirmed"});
    with.is_open = true;
    with.open();
    CHECK(with.sent() == words{"1", "3", "4"});
    with.settle(1, 3);
    CHECK(with.ended() == words{"1 confirmed", "3 confirmed", "4 confirmed"});
    CHECK(with.sent() == words{"5", "6"});
}

TEST_CASE("publish_again: not after an error of the channel, which one of them may have caused") {
    publishing with{again()};
    with.publish("1");
    with.lose_channel({reply_code::not_found, "NOT_FOUND - no exchange 'e'", true, {}});
    CHECK(with.ended() == words{"1 unknown"});
    with.open();
    CHECK(with.sent() == words{"1"}); // the first time
}

TEST_CASE("a message that the broker rejects is refused if it was alone and sent once") {
    for (const auto code :
         {reply_code::not_found, reply_code::access_refused, reply_code::precondition_failed}) {
        const auto rejection = blamed(code, "no");
        publishing with{again()};
        with.publish("alone");
        with.lose_channel(rejection);
        CHECK(with.ended() == words{"alone refused"});

        with.open();
        with.publish("twice");
        with.lose();
        with.open();
        with.lose_channel(rejection);
        CHECK(with.ended() == words{"twice unknown"});
    }
}

TEST_CASE("a lone message stays unknown if the broker's error is not about it") {
    for (const auto& reason :
         {blamed(reply_code::internal_error, "INTERNAL_ERROR"),
          blamed(reply_code::access_refused, "the token has expired"),
          blamed(reply_code::access_refused, "backend ldap returned an error")}) {
        publishing with;
        with.publish("alone");
        with.lose_channel(reason);
        CHECK(with.ended() == words{"alone unknown"});
    }
}

TEST_CASE("what the broker blames by name is refused, the others go on") {
    auto options = again();
    options.unconfirmed_count_max = 4;
    SUBCASE("immediate") {
        publishing with{options};
        with.publish("1");
        with.publish("2", 1, true);
        with.publish("3");
        with.publish("4", 1, true);
        with.publish("5", 1, true); // would end the next connection
        with.publish("6");
        CHECK(with.sent() == words{"1", "2", "3", "4"});
        with.lose(blamed(reply_code::not_implemented, "NOT_IMPLEMENTED - immediate=true"));
        CHECK(with.ended() == words{"2 refused", "4 refused", "5 refused"});
        with.open();
        CHECK(with.sent() == words{"1", "3", "6"});
        CHECK(with.window.may_wait(options.waiting_bytes_max));
    }
    SUBCASE("size") {
        publishing with{options};
        with.publish("1", 16);
        with.publish("2", 17);
        with.lose_channel(
            blamed(reply_code::precondition_failed,
                   "PRECONDITION_FAILED - message size 17 is larger than configured max size 16"));
        CHECK(with.ended() == words{"2 refused"});
        with.open();
        CHECK(with.sent() == words{"1", "2", "1"});
    }
    SUBCASE("also when the others are not to go out again") {
        publishing with;
        with.publish("1", 1, true);
        with.publish("2");
        with.lose(blamed(reply_code::not_implemented, "NOT_IMPLEMENTED - immediate=true"));
        CHECK(with.ended() == words{"1 refused", "2 unknown"});
    }
}

TEST_CASE("a message above the size limit is in flight alone, so no other is sent twice") {
    for (auto options : {publisher_options{}, again()}) {
        options.waiting_count_max = 0; // the window has room for all four
        publishing with{options};
        with.publish("before");
        with.publish("large", 10'001);
        with.publish("after", 10'000);
        with.publish("last");
        CHECK(with.sent() == words{"before"});
        with.settle(1, 1);
        CHECK(with.sent() == words{"large"});
        with.lose_channel(too_large(10'000));
        CHECK(with.ended() == words{"before confirmed", "large refused"});
        with.open();
        CHECK(with.sent() == words{"after", "last"});
    }
}

TEST_CASE("ascending sizes need few probes, and still meet a round limit alone") {
    for (const std::size_t limit : {500'000U, 524'288U, 700U * 1024U, 3U << 20U}) {
        publishing with;
        std::size_t probe_count = 0;
        for (std::size_t size = 100; size <= limit; size += 100) {
            with.publish("", size);
            probe_count += with.window.admits(0) ? 0U : 1U;
            with.settle(with.sequence, with.sequence);
        }
        CHECK(probe_count < 80);
        with.publish("small");
        CHECK_FALSE(with.window.admits(limit + 1));
    }
}

TEST_CASE("a probe holds up other messages only for a while") {
    publishing with{{.confirm_timeout = std::chrono::seconds{3}}};
    with.publish("probe", 5'000);
    with.now += std::chrono::seconds{1};
    with.publish("same size", 5'000);
    CHECK(with.sent() == words{"probe"});
    SUBCASE("until its answer") {
        with.settle(1, 1, true);
    }
    SUBCASE("until its timeout") {
        with.window.on_deadline(with.window.deadline());
    }
    SUBCASE("until the connection closes") {
        with.window.stop_probing();
    }
    CHECK(with.sent() == words{"same size"});
}

TEST_CASE("a queue that confirms nothing holds up a probe for five seconds") {
    publishing with;
    with.publish("unconfirmed");
    with.publish("probe", 5'000);
    with.publish("after");
    CHECK(with.sent() == words{"unconfirmed"});
    CHECK(with.window.deadline() == with.now + std::chrono::seconds{5});
    with.window.on_deadline(with.window.deadline());
    CHECK(with.sent() == words{"probe", "after"});
    CHECK_FALSE(with.window.admits(6'000));
    CHECK(with.ended().empty());
}

TEST_CASE("a repeat is reported, unless the broker has discarded the first copy") {
    publishing with{again()};
    with.publish("before");
    with.publish("large", 17);
    with.publish("after");
    with.lose_channel(too_large(16));
    CHECK(with.ended() == words{"large refused"});
    with.open();
    CHECK(with.window.may_be_duplicated(0));
    CHECK_FALSE(with.window.may_be_duplicated(2));
}

TEST_CASE("when the broker fails on a publish without rejecting it, none goes out again") {
    publishing with{again()};
    with.publish("1");
    with.publish("2", 1, true);
    SUBCASE("connection") {
        with.lose(blamed(reply_code::internal_error, "INTERNAL_ERROR"));
    }
    SUBCASE("channel") {
        with.lose_channel(blamed(reply_code::access_refused, "the token has expired"));
    }
    CHECK(with.ended() == words{"1 unknown", "2 unknown"});
}

TEST_CASE("a message goes out a few times more on connections that answer none, then no more") {
    auto options = again();
    options.republish_max = 2;
    publishing with{options};
    with.publish("1");
    const auto lose = [&] {
        with.lose();
        with.open();
    };
    SUBCASE("silent connections") {
        lose();
        lose();
        CHECK(with.ended().empty());
        CHECK(with.sent() == words{"1", "1", "1"});
        lose();
        CHECK(with.ended() == words{"1 unknown"});
        CHECK(with.sent().empty());
    }
    SUBCASE("outages are not counted") {
        for (int i = 0; i < 9; ++i) {
            with.publish("other");
            with.settle(2, 2);
            lose();
        }
        CHECK(with.ended() == words(9, "other confirmed"));
    }
}

TEST_CASE("time goes on without a connection, but not for what is to be published again") {
    publisher_options options;
    options.confirm_timeout = 10s;
    SUBCASE("report") {
        publishing with{options};
        with.lose();
        with.is_open = false;
        with.publish("1");
        CHECK(with.window.deadline() == start + 10s);
    }
    SUBCASE("publish_again: it is never set back either") {
        options.on_loss = on_loss::publish_again;
        publishing with{options};
        with.publish("1");
        for (int losses = 0; losses < 3; ++losses) {
            with.now += 3s;
            with.lose();
            CHECK(with.window.deadline() == never);
            with.now += 1h;
            with.window.on_deadline(with.now);
            with.open();
        }
        CHECK(with.ended().empty());
        CHECK(with.window.deadline() == with.now + 1s);
        with.window.on_deadline(with.now + 1s);
        CHECK(with.ended() == words{"1 unknown"});
    }
}

TEST_CASE("the end: unknown what was ever sent, refused what was not") {
    auto options = again();
    options.unconfirmed_count_max = 1;
    publishing with{options};
    with.publish("1");
    with.publish("2");
    with.lose();
    with.window.end();
    CHECK(with.ended() == words{"1 unknown", "2 refused"});
    CHECK(with.window.awaited_count() == 0);
}

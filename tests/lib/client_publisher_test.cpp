#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>

#include "recovering.hpp"

/// Messages when a client loses the connection, or only their channel.
using namespace taskwire;
using namespace taskwire::test;
namespace ch = spec::channel;
namespace b = spec::basic;
using kind = publish_outcome::kind;

TEST_SUITE("client") {
    TEST_CASE("what is unconfirmed is unknown, what waits goes out on the next connection") {
        recovering with;
        publisher_options limits;
        limits.unconfirmed_count_max = 1;
        limits.on_loss = on_loss::report;
        const auto to = with.open_publisher(limits);
        auto sent = with.publish(to, "sent");
        auto waits = with.publish(to, "waits");
        CHECK(with.far.expect_message().body == "sent");
        with.lose();
        const auto outcome = take(std::move(sent));
        CHECK(outcome.what() == kind::unknown);
        CHECK(outcome.code() == errc::connection_lost);
        with.reconnect();
        with.accept_publisher();
        CHECK(with.far.expect_message().body == "waits");
        with.far.send(1, b::ack{1, false});
        CHECK(take(std::move(waits)).confirmed());
    }

    TEST_CASE("publish_again: in order, with the same properties, before what was never sent") {
        recovering with;
        publisher_options limits;
        limits.unconfirmed_count_max = 3;
        limits.on_loss = on_loss::publish_again;
        const auto to = with.open_publisher(limits);
        std::vector<std::future<publish_outcome>> outcomes;
        for (const char* body : {"1", "2", "3", "4", "5"})
            outcomes.push_back(with.publish(to, body));
        for (const char* body : {"1", "2", "3"})
            CHECK(with.far.expect_message().body == body);
        with.far.send(1, b::ack{2, false});
        CHECK(with.far.expect_message().body == "4");
        CHECK(take(std::move(outcomes[1])).confirmed());
        with.lose();                               // and "5" was never sent
        outcomes.push_back(with.publish(to, "6")); // without a connection
        with.reconnect();
        with.accept_publisher();
        for (const char* body : {"1", "3", "4"}) {
            const auto again = with.far.expect_message();
            CHECK(again.body == body);
            CHECK(again.properties().message_id == std::string{"id of "} + body);
        }
        with.far.send(1, b::ack{3, true});
        for (const char* body : {"5", "6"})
            CHECK(with.far.expect_message().body == body);
        with.far.send(1, b::ack{5, true});
        for (const std::size_t each : {0U, 2U, 3U, 4U, 5U})
            CHECK(take(std::move(outcomes[each])).confirmed());
    }

    TEST_CASE("publish_again: a return on the lost connection says nothing about the next one") {
        recovering with;
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        limits.unconfirmed_count_max = 1;
        const auto to = with.open_publisher(limits);
        auto task =
            to.publish({.routing_key = "q", .mandatory = true}, {}, "a long task", use_future);
        const auto first = with.far.expect_message();
        with.far.send_message(1, b::return_{312, "NO_ROUTE", "", "q"}, first.properties(),
                              first.body);
        with.lose_and_reconnect();
        with.accept_publisher();
        CHECK(with.far.expect_message().body == "a long task");
        auto next = with.publish(to, "next"); // the window is full
        auto last = with.publish(to, "last"); // waiting messages are counted by their bytes
        with.far.send(1, b::ack{1, false});
        CHECK(take(std::move(task)).confirmed());
        CHECK(with.far.expect_message().body == "next");
        with.far.send(1, b::ack{2, false});
        CHECK(take(std::move(next)).confirmed());
        CHECK(with.far.expect_message().body == "last");
        with.far.send(1, b::ack{3, false});
        CHECK(take(std::move(last)).confirmed());
    }

    TEST_CASE("publish_again: what is unconfirmed when the client gives up is unknown") {
        recovering with{without_flush()};
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        const auto to = with.open_publisher(limits);
        auto outcome = with.publish(to, "sent");
        CHECK(with.far.expect_message().body == "sent");
        auto closing = with.near.close(use_future);
        with.far.expect<spec::connection::close>();
        with.far.send(0, spec::connection::close_ok{});
        CHECK(take(std::move(outcome)).what() == kind::unknown);
        CHECK(failure_of(std::move(closing)).code() == errc::messages_unconfirmed);
    }

    TEST_CASE("what is cancelled before it was sent takes no place among those that wait") {
        recovering with;
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        limits.unconfirmed_count_max = 1;
        limits.waiting_count_max = 2;
        const auto to = with.open_publisher(limits);
        auto sent = with.publish(to, "sent");
        asio::cancellation_signal signal;
        std::promise<publish_outcome> cancelled;
        to.publish({.routing_key = "q"}, {}, "cancelled",
                   asio::bind_cancellation_slot(signal.slot(), [&](publish_outcome what) {
                       cancelled.set_value(std::move(what));
                   }));
        with.far.expect_message();
        asio::post(with.runner.executor(), [&] { signal.emit(asio::cancellation_type::terminal); });
        CHECK(take(cancelled.get_future()).code() ==
              make_error_code(asio::error::operation_aborted));
        with.lose();
        auto waits = with.publish(to, "waits"); // behind the one that was sent
        with.reconnect();
        with.accept_publisher();
        CHECK(with.far.expect_message().body == "sent");
        with.far.send(1, b::ack{1, false});
        CHECK(with.far.expect_message().body == "waits");
        with.far.send(1, b::ack{2, false});
        CHECK(take(std::move(sent)).confirmed());
        CHECK(take(std::move(waits)).confirmed());
    }

    TEST_CASE("publish_again: time to be confirmed stands still in an outage") {
        recovering with;
        publisher_options limits;
        limits.confirm_timeout = 1s;
        limits.on_loss = on_loss::report;
        const auto reporting = with.open_publisher(limits);
        limits.on_loss = on_loss::publish_again;
        const auto keeping = with.open_publisher(limits);
        auto kept = with.publish(keeping, "kept");
        with.far.expect_message();
        with.lose();
        const auto late = take(with.publish(reporting, "late")); // as late as `kept`
        CHECK(late.what() == kind::refused);
        CHECK(late.code() == errc::request_timed_out);
        CHECK(!is_ready(kept));
        with.reconnect();
        const auto first = with.far.open_channel();
        const auto second = with.far.open_channel();
        with.confirm_publisher(first);
        with.confirm_publisher(second);
        CHECK(with.far.expect_message().body == "kept");
        auto opening = with.near.open_channel(use_future);
        with.far.open_channel();
        const auto other = take(std::move(opening)); // a timer that was due has fired by now
        with.far.send(second, b::ack{1, false});
        CHECK(take(std::move(kept)).confirmed());
    }

    TEST_CASE("an error of its channel costs a publisher what was under way, and nothing else") {
        recovering with;
        publisher_options limits;
        limits.unconfirmed_count_max = 1;
        limits.on_loss = on_loss::publish_again; // not this one: it may be the cause
        const auto to = with.open_publisher(limits);
        auto culprit = with.publish(to, "too large");
        auto next = with.publish(to, "next");
        with.far.expect_message();
        with.far.send(1, ch::close{406, "PRECONDITION_FAILED - message size", 60, 40});
        with.far.expect<ch::close_ok>();
        with.accept_publisher();
        CHECK(take(std::move(culprit)).code() == reply_code::precondition_failed);
        const auto message = with.far.expect_message();
        CHECK(message.body == "next");
        with.far.send(message.channel, b::ack{1, false});
        CHECK(take(std::move(next)).confirmed());
    }

    TEST_CASE("what makes the broker close the connection ends refused, the others go on") {
        recovering with;
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        const auto to = with.open_publisher(limits);
        std::vector<std::future<publish_outcome>> good;
        for (const char* body : {"1", "2", "3"})
            good.push_back(with.publish(to, body));
        auto culprit =
            to.publish({.routing_key = "q", .immediate = true}, {}, "immediate", use_future);
        for (int i = 0; i < 4; ++i)
            with.far.expect_message();
        with.far.send(0, spec::connection::close{540, "NOT_IMPLEMENTED - immediate=true", 60, 40});
        with.far.expect<spec::connection::close_ok>();
        with.far.hang_up();
        const auto refused = take(std::move(culprit));
        CHECK(refused.what() == kind::refused);
        CHECK(refused.code() == reply_code::not_implemented);
        CHECK(refused.text() == "NOT_IMPLEMENTED - immediate=true");
        with.reconnect();
        with.accept_publisher();
        for (const char* body : {"1", "2", "3"})
            CHECK(with.far.expect_message().body == body);
        with.far.send(1, b::ack{3, true});
        for (auto& each : good)
            CHECK(take(std::move(each)).confirmed());
    }

    TEST_CASE("a broker that hangs up at every publish gets a message a few times only") {
        recovering with;
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        limits.republish_max = 2;
        const auto to = with.open_publisher(limits);
        auto sent = with.publish(to, "sent");
        for (int i = 0; i < 3; ++i) {
            CHECK(with.far.expect_message().body == "sent");
            with.lose_and_reconnect();
            with.accept_publisher();
        }
        const auto outcome = take(std::move(sent));
        CHECK(outcome.what() == kind::unknown);
        CHECK(outcome.code() == errc::connection_lost);
        auto next = with.publish(to, "next");
        CHECK(with.far.expect_message().body == "next");
        with.far.send(1, b::ack{1, false});
        CHECK(take(std::move(next)).confirmed());
    }

    TEST_CASE("a channel that confirms nothing in time is left for another one") {
        recovering with;
        publisher_options limits;
        limits.unconfirmed_count_max = 1;
        limits.confirm_timeout = 300ms;
        const auto to = with.open_publisher(limits);
        auto lost = with.publish(to, "lost");
        CHECK(with.far.expect_message().body == "lost");
        CHECK(take(std::move(lost)).what() == kind::unknown);
        CHECK(with.far.expect<ch::close>().channel == 1);
        auto next = with.publish(to, "next");
        with.far.send(1, ch::close_ok{});
        with.accept_publisher();
        CHECK(with.far.expect_message().body == "next");
        with.far.send(1, b::ack{1, false});
        CHECK(take(std::move(next)).confirmed());
    }

    TEST_CASE("a channel that closes before it is used is replaced after a growing pause") {
        recovering with;
        const auto to = with.open_publisher();
        std::uint16_t channel = 1;
        const auto replaced_after = [&] {
            const auto from = std::chrono::steady_clock::now();
            with.far.send(channel, ch::close{541, "INTERNAL_ERROR", 0, 0});
            with.far.expect<ch::close_ok>();
            channel = with.far.open_channel();
            with.confirm_publisher(channel);
            return std::chrono::steady_clock::now() - from;
        };
        for (const auto at_least : {100ms, 200ms, 400ms})
            CHECK(replaced_after() >= at_least);
    }

    TEST_CASE("without handles it ends, once what was published has its outcome") {
        recovering with;
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        auto to = with.open_publisher(limits);
        with.near = {};
        auto sent = with.publish(to, "sent");
        with.far.expect_message();
        with.lose();
        to = {};
        with.reconnect();
        with.accept_publisher();
        CHECK(with.far.expect_message().body == "sent");
        with.far.send(1, b::ack{1, false});
        CHECK(take(std::move(sent)).confirmed());
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        with.far.expect_goodbye();
        CHECK(with.runner.ended());
    }
}

#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>

#include "publishing.hpp"
#include "recovering.hpp"

/// The end of a publisher comes with the end of its last message, or before it.
using namespace taskwire;
using namespace taskwire::test;
namespace ch = spec::channel;
using kind = publish_outcome::kind;

TEST_SUITE("publisher") {
    TEST_CASE("a client's publisher closes when its last message ends with its channel") {
        recovering with;
        auto to = with.open_publisher({.on_loss = on_loss::report});
        auto one = recovering::publish(to, "one");
        CHECK(with.far.expect_message().body == "one");
        std::future<void> closed;
        bool is_connection_lost = false;
        SUBCASE("closed, and the channel ends") {
            closed = to.close(use_future);
        }
        SUBCASE("closed, and the connection is lost") {
            closed = to.close(use_future);
            is_connection_lost = true;
        }
        SUBCASE("dropped, and the channel ends") {
            to = {};
        }
        SUBCASE("dropped, and the connection is lost") {
            to = {};
            is_connection_lost = true;
        }
        if (is_connection_lost) {
            with.lose_and_reconnect();
            with.seen.recovered();
        } else {
            with.far.send(1, ch::close{404, "NOT_FOUND - no exchange 'e'", 60, 40});
            with.far.expect<ch::close_ok>();
        }
        CHECK(take(std::move(one)).what() == (is_connection_lost ? kind::unknown : kind::refused));
        if (closed.valid())
            take(std::move(closed));
        // It asks for no other channel: the next one is the request's.
        with.request(spec::queue::declare{.queue = "q", .durable = false},
                     spec::queue::declare_ok{"q", 0, 0});
    }

    TEST_CASE("a publisher is drained, and closed, when its client abandons the last message") {
        recovering with;
        const auto to = with.open_publisher();
        auto one = recovering::publish(to, "one");
        CHECK(with.far.expect_message().body == "one");
        auto drained = to.drain(use_future);
        auto closed = to.close(use_future);
        asio::cancellation_signal signal;
        std::promise<std::error_code> ended;
        asio::post(with.near.get_executor(), [&] {
            with.near.close(asio::bind_cancellation_slot(
                signal.slot(), [&](std::error_code code) { ended.set_value(code); }));
            signal.emit(asio::cancellation_type::terminal);
        });
        with.far.expect_goodbye();
        CHECK(take(std::move(one)).what() == kind::unknown);
        take(std::move(drained));
        take(std::move(closed));
        CHECK(take(ended.get_future()) ==
              std::error_code{make_error_code(asio::error::operation_aborted)});
    }

    TEST_CASE("a publisher asks on its own channel, and settles what the answer brings") {
        recovering with;
        const auto to = with.open_publisher();
        auto asked = to.request(spec::basic::get{.queue = "q"}, use_future);
        with.far.expect<spec::basic::get>();
        with.far.send_message(1, spec::basic::get_ok{7, false, "", "q", 0}, {}, "task");
        const got oldest = take(std::move(asked));
        CHECK(oldest.message.body() == "task");
        CHECK(take(to.nack(oldest.message, true, use_future)) == settle_result::sent);
        CHECK(with.far.expect<spec::basic::nack>()->delivery_tag == 7);
        CHECK(take(to.ack(oldest.message, use_future)) == settle_result::unknown);
    }
}

#include <commands/worker/scheduler/lost_deliveries.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

TEST_SUITE("lost deliveries") {
    using namespace std::chrono_literals;
    constexpr time_point loss_time{1h};

    /// Returns the state of a worker that held the task "a", and has reconnected after a minute.
    lost_deliveries after_a_loss() {
        lost_deliveries deliveries;
        deliveries.on_delivery({.id = "a"}, loss_time);
        deliveries.on_disconnected({"a", ""}, loss_time);
        deliveries.on_reconnected(loss_time + 60s);
        return deliveries;
    }

    TEST_CASE("they are awaited once, for 150 s from the reconnect") {
        lost_deliveries deliveries = after_a_loss();
        deliveries.on_question();
        deliveries.on_answer();
        deliveries.on_disconnected({}, loss_time + 100s);
        deliveries.on_reconnected(loss_time + 100s);
        CHECK(deliveries.are_awaited(loss_time + 209s));
        CHECK_FALSE(deliveries.are_awaited(loss_time + 210s));
        CHECK_FALSE(deliveries.have_returned());
    }

    TEST_CASE("only the redelivery of a lost task ends the wait") {
        lost_deliveries deliveries = after_a_loss();
        deliveries.on_delivery({.id = "a"}, loss_time + 61s);
        deliveries.on_delivery({.id = "b", .is_again = true}, loss_time + 61s);
        deliveries.on_delivery({.id = "", .is_again = true}, loss_time + 61s);
        CHECK(deliveries.are_awaited(loss_time + 70s));
        deliveries.on_delivery({.id = "a", .is_again = true}, loss_time + 70s);
        CHECK(deliveries.have_returned());
        CHECK(deliveries.are_awaited(loss_time + 71s));
        CHECK_FALSE(deliveries.are_awaited(loss_time + 72s));
    }

    TEST_CASE("after two losses, one redelivery does not end the wait") {
        lost_deliveries deliveries = after_a_loss();
        deliveries.on_delivery({.id = "b"}, loss_time + 61s);
        deliveries.on_disconnected({"b"}, loss_time + 62s);
        deliveries.on_reconnected(loss_time + 62s);
        deliveries.on_delivery({.id = "b", .is_again = true}, loss_time + 62s);
        CHECK(deliveries.are_awaited(loss_time + 100s));
    }

    TEST_CASE("a worker has none if the broker has answered it since its last delivery") {
        lost_deliveries deliveries;
        CHECK_FALSE(deliveries.are_awaited(loss_time));
        deliveries.on_question();
        bool is_awaited = true;
        SUBCASE("answered") {
            deliveries.on_answer();
            is_awaited = false;
        }
        SUBCASE("a delivery came before the answer") {
            deliveries.on_delivery({.id = "a"}, loss_time);
            deliveries.on_answer();
        }
        SUBCASE("a frozen node does not answer the next question") {
            deliveries.on_answer();
            deliveries.on_question();
        }
        deliveries.on_disconnected({}, loss_time);
        deliveries.on_reconnected(loss_time);
        CHECK(deliveries.are_awaited(loss_time) == is_awaited);
    }
}

} // namespace taskwire::tools::scheduling

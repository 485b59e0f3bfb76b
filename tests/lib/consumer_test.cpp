#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/error.hpp>

#include "consuming.hpp"

using namespace taskwire;
using namespace taskwire::test;
namespace c = spec::connection;
namespace ch = spec::channel;
namespace q = spec::queue;
namespace b = spec::basic;

TEST_SUITE("consumer") {
    TEST_CASE("deliveries come in order, waited for or not") {
        consuming with;
        CHECK(with.prefetch_count == 1);
        CHECK(!with.no_ack);
        auto first = with.from.next(use_future);
        auto second = with.from.next(use_future);
        for (std::uint64_t tag = 1; tag <= 3; ++tag)
            with.deliver(tag, "body " + std::to_string(tag));
        const auto one = take(std::move(first));
        CHECK(one.body() == "body 1");
        CHECK(one.delivery_tag() == 1);
        CHECK(one.routing_key() == "jobs");
        CHECK(one.consumer_tag() == "ctag-1");
        CHECK(take(std::move(second)).body() == "body 2");
        CHECK(take(with.from.next(use_future)).body() == "body 3");
    }

    TEST_CASE("a delivery right behind consume-ok, and a body in three reads, is not lost") {
        connected with;
        auto opening = consumer::open(with.near, "jobs", {}, use_future);
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        const b::deliver method{"c", 1, false, "", "jobs"};
        const auto bytes = to_bytes(1, b::consume_ok{"c"}) + to_bytes(1, method) +
                           to_bytes(1, b::properties{.type = "t"}, "0123456789", 4);
        with.far.send_bytes(std::string_view{bytes}.substr(0, bytes.size() - 20));
        auto from = take(std::move(opening));
        auto next = from.next(use_future);
        with.far.send_bytes(std::string_view{bytes}.substr(bytes.size() - 20, 3));
        with.far.send_bytes(std::string_view{bytes}.substr(bytes.size() - 17));
        const auto message = take(std::move(next));
        CHECK(message.body() == "0123456789");
        CHECK(message.properties().type == "t");
    }

    TEST_CASE("large bodies come as they were sent, however they were cut into frames") {
        consuming with{{.prefetch_count = 10}};
        std::string text(100'000, '\0');
        for (std::size_t i = 0; i < text.size(); ++i)
            text[i] = static_cast<char>('a' + i % 23);
        std::uint64_t tag = 0;
        for (const std::size_t payload_max : {100'000U, 40'000U, 5000U}) {
            const b::deliver method{"ctag-1", ++tag, false, "", "jobs"};
            with.far.send_bytes(to_bytes(1, method) +
                                to_bytes(1, b::properties{.type = "t"}, text, payload_max));
        }
        // An empty body frame is allowed before the one with the whole body.
        auto content = to_bytes(1, b::properties{.type = "t"}, text, text.size());
        std::string empty(frame_overhead, '\0');
        store_frame_end(store_frame_head(empty.data(), frame_type::body, 1, 0));
        content.insert(content.size() - text.size() - frame_overhead, empty);
        with.far.send_bytes(to_bytes(1, b::deliver{"ctag-1", ++tag, false, "", "jobs"}) + content);
        for (tag = 1; tag <= 4; ++tag) {
            const auto kept = take(with.from.next(use_future));
            CHECK(kept.delivery_tag() == tag);
            CHECK((kept.body() == text));
            CHECK(kept.properties().type == "t");
            CHECK(kept.routing_key() == "jobs");
        }
    }

    TEST_CASE("acknowledgements reach the wire once") {
        consuming with{{.prefetch_count = 10}};
        for (std::uint64_t tag = 1; tag <= 3; ++tag)
            with.deliver(tag, "x");
        const auto one = take(with.from.next(use_future));
        const auto two = take(with.from.next(use_future));
        const auto three = take(with.from.next(use_future));
        CHECK(take(with.from.ack(two, use_future)) == settle_result::sent);
        CHECK(with.far.expect<b::ack>()->delivery_tag == 2);
        CHECK(take(with.from.ack(two, use_future)) == settle_result::unknown);
        CHECK(take(with.from.nack(two, true, use_future)) == settle_result::unknown);
        CHECK(take(with.from.reject(two, false, use_future)) == settle_result::unknown);
        with.expect_nothing_else();
        CHECK(take(with.from.nack(one, true, use_future)) == settle_result::sent);
        CHECK(with.far.expect<b::nack>()->requeue);
        CHECK(take(with.from.reject(three, false, use_future)) == settle_result::sent);
        CHECK(!with.far.expect<b::reject>()->requeue);
    }

    TEST_CASE("an acknowledgement after the channel closed is stale, and not on the wire") {
        consuming with;
        with.deliver(1, "x");
        const auto message = take(with.from.next(use_future));
        auto next = with.from.next(use_future);
        with.far.send(1, ch::close{406, "PRECONDITION_FAILED - timed out", 60, 80});
        with.far.expect<ch::close_ok>();
        CHECK(failure_of(std::move(next)).code() == reply_code::precondition_failed);
        CHECK(take(with.from.ack(message, use_future)) == settle_result::stale);

        // The same channel number with an outstanding tag 1: it is still not the old delivery.
        auto opening = consumer::open(with.near, "jobs", {}, use_future);
        CHECK(with.far.open_channel() == 1);
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        with.far.send(1, b::consume_ok{"ctag-2"});
        with.deliver(1, "x", "ctag-2");
        const auto fresh = take(std::move(opening));
        const auto again = take(fresh.next(use_future));
        CHECK(again.delivery_tag() == message.delivery_tag());
        CHECK(take(fresh.ack(message, use_future)) == settle_result::stale);
        CHECK(take(with.from.ack(message, use_future)) == settle_result::stale);
        CHECK(take(fresh.ack(again, use_future)) == settle_result::sent);
        CHECK(with.far.expect<b::ack>()->delivery_tag == 1);
    }

    TEST_CASE("a delivery of another connection is stale, and not on the wire") {
        consuming one;
        consuming two;
        one.deliver(1, "one");
        two.deliver(1, "two");
        const auto of_one = take(one.from.next(use_future));
        const auto of_two = take(two.from.next(use_future));
        CHECK(of_one.channel().number == of_two.channel().number);
        CHECK(take(two.from.ack(of_one, use_future)) == settle_result::stale);
        two.expect_nothing_else();
    }

    TEST_CASE("we end the consumer: deliveries on their way can still be taken") {
        consuming with{{.prefetch_count = 10}};
        auto first = with.from.next(use_future);
        auto second = with.from.next(use_future);
        auto stopping = with.from.cancel(use_future);
        CHECK(with.far.expect<b::cancel>()->consumer_tag == "ctag-1");
        with.deliver(1, "late");
        with.far.send(1, b::cancel_ok{"ctag-1"});
        take(std::move(stopping));
        CHECK(take(std::move(first)).body() == "late");
        CHECK(failure_of(std::move(second)).code() == errc::cancelled);
        // A delivery for an unknown consumer goes back to its queue.
        with.deliver(2, "stray");
        const auto back = with.far.expect<b::nack>();
        CHECK(back->delivery_tag == 2);
        CHECK(back->requeue);
    }

    TEST_CASE("after close, and after the connection's end, next fails") {
        consuming with{{.prefetch_count = 10}};
        with.deliver(1, "x");
        take(with.from.next(use_future));
        auto next = with.from.next(use_future);
        std::error_code expected;
        SUBCASE("closed by us") {
            auto closing = with.from.close(use_future);
            with.far.expect<ch::close>();
            with.deliver(2, "discarded");
            with.far.send(1, ch::close_ok{});
            take(std::move(closing));
            expected = errc::channel_closed;
        }
        SUBCASE("lost") {
            with.far.hang_up();
            expected = errc::connection_lost;
        }
        SUBCASE("closed by the broker") {
            with.far.send(0, c::close{320, "CONNECTION_FORCED", 0, 0});
            expected = reply_code::connection_forced;
        }
        CHECK(failure_of(std::move(next)).code() == expected);
        CHECK(failure_of(with.from.next(use_future)).code() == expected);
        take(with.from.cancel(use_future));
        take(with.from.close(use_future));
    }

    TEST_CASE("deliveries that nobody takes are bounded") {
        consuming with{{.prefetch_count = 0, .delivery_count_max = 3}};
        for (std::uint64_t tag = 1; tag <= 4; ++tag)
            with.deliver(tag, "x");
        with.far.expect<ch::close>();
        with.deliver(5, "x");
        with.far.send(1, ch::close_ok{});
        take(with.from.close(use_future));
        const auto fault = failure_of(with.from.next(use_future));
        CHECK(fault.code() == errc::channel_closed);
        CHECK(std::string{fault.what()} ==
              "the channel is closed: more than delivery_count_max (3) "
              "deliveries waited to be taken");
    }

    TEST_CASE("so are their bytes, but for one delivery of any size") {
        consuming with{{.prefetch_count = 0, .delivery_bytes_max = 100}};
        for (std::uint64_t tag = 1; tag <= 3; ++tag) { // taken in turn they need no room
            with.deliver(tag, std::string(200, 'x'));
            with.expect_nothing_else(); // it waits now
            CHECK(take(with.from.next(use_future)).body().size() == 200);
        }
        // 6 bytes of consumer tag, 4 of routing key, 2 of property flags.
        with.deliver(4, std::string(50 - 12, 'x'));
        with.deliver(5, std::string(50 - 12, 'x'));
        with.expect_nothing_else();
        with.deliver(6, "");
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        take(with.from.close(use_future));
        CHECK(failure_of(with.from.next(use_future)).reason()->text ==
              "more than delivery_bytes_max (100) bytes of deliveries waited to be taken");
    }

    TEST_CASE("no_ack: an overflow cancels, and fails after all that the broker has sent") {
        consuming with{{.no_ack = true, .delivery_count_max = 3}};
        for (std::uint64_t tag = 1; tag <= 4; ++tag)
            with.deliver(tag, "x");
        with.far.expect<b::cancel>();
        with.deliver(5, "x");
        with.far.send(1, b::cancel_ok{"ctag-1"});
        with.expect_nothing_else();
        for (std::uint64_t tag = 1; tag <= 5; ++tag)
            CHECK(take(with.from.next(use_future)).delivery_tag() == tag);
        const auto what = failure_of(with.from.next(use_future));
        CHECK(what.code() == std::errc::no_buffer_space);
        CHECK(what.reason()->text ==
              "more than delivery_count_max (3) deliveries waited to be taken");
    }

    TEST_CASE("no_ack: an overflow during the program's own cancel is no failure") {
        consuming with{{.no_ack = true, .delivery_count_max = 1}};
        auto cancelling = with.from.cancel(use_future);
        with.far.expect<b::cancel>();
        for (std::uint64_t tag = 1; tag <= 3; ++tag)
            with.deliver(tag, "x");
        with.far.send(1, b::cancel_ok{"ctag-1"});
        take(std::move(cancelling));
        for (std::uint64_t tag = 1; tag <= 3; ++tag)
            CHECK(take(with.from.next(use_future)).delivery_tag() == tag);
        CHECK(failure_of(with.from.next(use_future)).code() == errc::cancelled);
    }

    TEST_CASE("stop_reading: the server has to wait, and nothing is lost") {
        consuming with{
            {.no_ack = true, .delivery_count_max = 100, .on_overflow = on_overflow::stop_reading}};
        constexpr std::uint64_t count = 1'000; // 64 MiB: more than the sockets' buffers hold
        const std::string body(65'536, 'x');
        with.far.let_writes_wait(3 * patience); // a write goes on only when megabytes were taken
        auto sending = std::async(std::launch::async, [&] {
            for (std::uint64_t tag = 1; tag <= count; ++tag)
                with.deliver(tag, body);
        });
        CHECK(take(with.from.next(use_future)).delivery_tag() == 1);
        // Longer than all deadlines of the connection, which then waits for nothing.
        CHECK(sending.wait_for(3s) == std::future_status::timeout);
        for (std::uint64_t tag = 2; tag <= count; ++tag)
            REQUIRE(take(with.from.next(use_future)).delivery_tag() == tag);
        take(std::move(sending));
        with.expect_nothing_else();
    }

    TEST_CASE("stop_reading: closing does not wait for what nobody takes") {
        consuming with{
            {.no_ack = true, .delivery_count_max = 1, .on_overflow = on_overflow::stop_reading}};
        for (std::uint64_t tag = 1; tag <= 3; ++tag)
            with.deliver(tag, "x");
        auto closing = with.from.close(use_future);
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        take(std::move(closing));
    }

    TEST_CASE("what the broker counts as done is not thrown away with the channel") {
        consuming with{{.no_ack = true}};
        CHECK(with.no_ack);
        with.deliver(1, "x");
        with.far.send(1, ch::close{541, "INTERNAL_ERROR", 0, 0});
        with.far.expect<ch::close_ok>();
        take(with.from.close(use_future));
        const auto message = take(with.from.next(use_future));
        CHECK(message.body() == "x");
        CHECK(failure_of(with.from.next(use_future)).code() == reply_code::internal_error);
    }

    TEST_CASE("next is cancelled: its delivery goes to the next one") {
        consuming with;
        asio::cancellation_signal signal;
        auto done = std::make_shared<std::promise<std::error_code>>();
        with.from.next(asio::bind_cancellation_slot(
            signal.slot(), [=](std::error_code what, delivery) { done->set_value(what); }));
        auto second = with.from.next(use_future);
        asio::post(with.client.executor(), [&] { signal.emit(asio::cancellation_type::terminal); });
        CHECK(take(done->get_future()) == make_error_code(asio::error::operation_aborted));
        with.deliver(1, "x");
        CHECK(take(std::move(second)).body() == "x");
    }

    TEST_CASE("next_within: a delivery, nothing in time, or an error") {
        consuming with{{.prefetch_count = 10}};
        CHECK(!take(with.from.next_within(0s, use_future)));
        CHECK(!take(with.from.next_within(1ms, use_future)));
        auto first = with.from.next_within(patience, use_future);
        with.deliver(1, "one");
        with.deliver(2, "two");
        CHECK(take(std::move(first)).value().body() == "one");
        with.expect_nothing_else(); // so the second has come
        CHECK(take(with.from.next_within(0s, use_future)).value().body() == "two");
        auto last = with.from.next_within(patience, use_future);
        with.far.hang_up();
        CHECK(failure_of(std::move(last)).code() == errc::connection_lost);
        CHECK(failure_of(with.from.next_within(0s, use_future)).code() == errc::connection_lost);
    }

    TEST_CASE("next_within loses no delivery that comes when the time is over") {
        consuming with{{.prefetch_count = 0}};
        for (std::uint64_t tag = 1; tag <= 300; ++tag) {
            const std::chrono::microseconds longest{tag};
            const auto end = std::chrono::steady_clock::now() + longest;
            auto pending = with.from.next_within(longest, use_future);
            while (std::chrono::steady_clock::now() < end) {
            }
            with.deliver(tag, "x");
            auto got = take(std::move(pending));
            CHECK((got ? std::move(*got) : take(with.from.next(use_future))).delivery_tag() == tag);
        }
    }

    TEST_CASE("opening is cancelled: no consumer and no channel stay behind") {
        connected with;
        asio::cancellation_signal signal;
        auto done = std::make_shared<std::promise<std::error_code>>();
        consumer::open(
            with.near, "jobs", {},
            asio::bind_cancellation_slot(signal.slot(), [=](std::error_code what, const consumer&) {
                done->set_value(what);
            }));
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        asio::post(with.client.executor(), [&] { signal.emit(asio::cancellation_type::terminal); });
        CHECK(take(done->get_future()) == make_error_code(asio::error::operation_aborted));
        CHECK(with.far.expect<ch::close>().channel == 1);
    }

    TEST_CASE("a missing queue is an error with the broker's words") {
        connected with;
        auto opening = consumer::open(with.near, "jobs", {}, use_future);
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        with.far.send(1, ch::close{404, "NOT_FOUND - no queue 'jobs'", 60, 20});
        const auto what = failure_of(std::move(opening));
        CHECK(what.code() == reply_code::not_found);
        CHECK(std::string{what.what()} == "NOT_FOUND - no queue 'jobs'");
    }

    TEST_CASE("without handles the channel closes: what is not settled is delivered again") {
        consuming with;
        with.deliver(1, "x");
        {
            const auto copy = with.from;
            with.from = {};
            auto asking = copy.request(q::purge{.queue = "held"}, use_future);
            with.far.expect<q::purge>();
            with.far.send(1, q::purge_ok{});
            take(std::move(asking));
        }
        CHECK(with.far.expect<ch::close>().channel == 1);
    }
}

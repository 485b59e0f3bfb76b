#include <doctest/doctest.h>

#include <asio/detached.hpp>

#include "recovering.hpp"

using namespace taskwire;
using namespace taskwire::test;
namespace ch = spec::channel;

TEST_SUITE("consumer") {
    TEST_CASE("a consumer that closes before it has begun again ends what waits for a delivery") {
        recovering with;
        auto from = with.consume("jobs");
        auto next = from.next(use_future);
        with.lose_and_reconnect();
        with.far.open_channel();
        with.far.expect<spec::basic::qos>();
        std::future<void> closed;
        SUBCASE("closed") {
            closed = from.close(use_future);
        }
        SUBCASE("dropped") {
            from = {};
        }
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        CHECK(failure_of(std::move(next)).code() == errc::channel_closed);
        if (closed.valid())
            take(std::move(closed));
    }

    TEST_CASE("a drain with much unused credit waits for the commit of its last acknowledgement") {
        recovering with;
        auto opening = with.near.open_consumer("jobs", {.prefetch_count = 250}, use_future);
        with.accept_consumer();
        const auto from = take(std::move(opening));
        auto running =
            from.run([&](const delivery&) { from.drain(asio::detached); }, {}, use_future);
        with.deliver(1, "task");
        with.far.expect<spec::basic::cancel>();
        with.far.expect<spec::basic::ack>();
        with.far.send(1, spec::basic::cancel_ok{"ctag"});
        CHECK(with.far.expect<spec::queue::declare>()->passive);
        with.far.send(1, spec::queue::declare_ok{"jobs", 5, 0});
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        take(std::move(running));
    }

    TEST_CASE("a close fails if a blocked broker has not read the last acknowledgements") {
        recovering with;
        const auto from = with.consume("jobs");
        with.deliver(1, "task");
        with.far.send(0, spec::connection::blocked{"low on memory"});
        take(from.ack(take(from.next(use_future)), use_future));
        std::future<void> closed;
        SUBCASE("of the consumer") {
            closed = from.close(use_future);
        }
        SUBCASE("of the client") {
            closed = with.near.close(use_future);
        }
        SUBCASE("of a drain") {
            closed = from.run([](const delivery&) {}, {}, use_future);
            from.drain(asio::detached);
            with.far.expect<spec::basic::ack>();
            with.far.expect<spec::basic::cancel>();
            with.far.send(1, spec::basic::cancel_ok{"ctag"});
        }
        const auto fault = failure_of(std::move(closed));
        CHECK(fault.code() == errc::close_timed_out);
        CHECK(std::string_view{fault.what()}.find("acknowledgements") != std::string_view::npos);
    }
}

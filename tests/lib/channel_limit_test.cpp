#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>

#include "recovering.hpp"

/// What happens when the broker allows no further channel.
using namespace taskwire;
using namespace taskwire::test;
namespace c = spec::connection;
namespace ch = spec::channel;
namespace q = spec::queue;

namespace {

constexpr tune two_channels{.channel_max = 2};

} // namespace

TEST_SUITE("channel") {
    TEST_CASE("a new channel waits for the number of one that is closing") {
        connected with{{.channel_max = 1}};
        auto closing = with.open_channel().close(use_future);
        with.far.expect<ch::close>();
        asio::cancellation_signal signal;
        std::promise<std::error_code> opened;
        with.near.open_channel(asio::bind_cancellation_slot(
            signal.slot(), [&](std::error_code what, const channel&) { opened.set_value(what); }));
        // Its answer shows that the opening has begun.
        auto renewing = with.near.update_secret("token", "", use_future);
        with.far.expect<c::update_secret>();
        std::error_code expected;
        SUBCASE("it closes") {
            with.far.send(1, ch::close_ok{});
            CHECK(with.far.open_channel() == 1);
        }
        SUBCASE("nobody waits any more") {
            asio::post(with.client.executor(),
                       [&] { signal.emit(asio::cancellation_type::terminal); });
            expected = make_error_code(asio::error::operation_aborted);
        }
        SUBCASE("the connection ends") {
            with.far.hang_up();
            expected = errc::connection_lost;
        }
        CHECK(take(opened.get_future()) == expected);
    }
}

TEST_SUITE("client") {
    TEST_CASE("the channel kept for requests makes room for a consumer, also after a loss") {
        recovering with{{}, {}, two_channels};
        with.request(q::declare{.queue = "jobs", .durable = false}, q::declare_ok{"jobs"});
        const auto accept_publisher = [&] {
            CHECK(with.far.open_channel() == 2);
            with.confirm_publisher(2);
        };
        auto publishing = with.near.open_publisher({}, use_future);
        accept_publisher();
        const auto to = take(std::move(publishing));
        auto consuming = with.near.open_consumer("jobs", {}, use_future);
        const auto accept_consumer = [&] {
            CHECK(with.far.expect<ch::close>().channel == 1);
            with.far.send(1, ch::close_ok{});
            CHECK(with.accept_consumer(1) == "jobs");
        };
        accept_consumer();
        const auto from = take(std::move(consuming));
        with.lose_and_reconnect();
        with.far.open_channel();
        with.far.expect<q::declare>();
        with.far.send(1, q::declare_ok{"jobs"});
        CHECK(with.far.expect<ch::close>().channel == 1);
        accept_publisher();
        with.far.send(1, ch::close_ok{});
        with.accept_consumer(1);
        const auto report = with.seen.recovered();
        CHECK(report.publishers == 1);
        CHECK(report.consumers == 1);
    }

    TEST_CASE("what is refused for now is given up when no channel is left to try it again") {
        client_options options;
        options.recovery.pause_first = options.recovery.pause_max = 1ms;
        recovering with{options, {}, two_channels};
        with.request(q::declare{.queue = "mine", .exclusive = true}, q::declare_ok{"mine"});
        const auto one = with.consume("one", 2);
        auto opening = with.near.open_consumer("two", {}, use_future);
        CHECK(with.far.expect<ch::close>().channel == 1);
        with.far.send(1, ch::close_ok{});
        with.accept_consumer(1);
        const auto two = take(std::move(opening));
        with.lose_and_reconnect();
        with.far.open_channel();
        with.far.expect<q::declare>();
        with.far.send(1,
                      ch::close{405, "RESOURCE_LOCKED - cannot obtain exclusive access", 50, 10});
        with.far.expect<ch::close_ok>();
        const auto of_one = with.far.open_channel();
        with.far.open_channel();
        for (std::uint16_t channel = 1; channel <= 2; ++channel) {
            with.far.expect<spec::basic::qos>();
            with.far.send(channel, spec::basic::qos_ok{});
        }
        for (std::uint16_t channel = 1; channel <= 2; ++channel) {
            with.far.expect<spec::basic::consume>();
            with.far.send(channel, spec::basic::consume_ok{"ctag"});
        }
        const auto rest = with.seen.next<client_event::completed>();
        REQUIRE(rest.failures.size() == 1);
        CHECK(rest.failures[0].what == "queue.declare mine");
        CHECK(rest.failures[0].why.code == errc::channels_exhausted);
        auto waiting = one.next(use_future);
        with.far.send_message(of_one, spec::basic::deliver{"ctag", 1, false, "", "one"}, {},
                              "task");
        CHECK(take(std::move(waiting)).body() == "task");
    }
}

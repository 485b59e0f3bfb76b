#include <doctest/doctest.h>

#include <string>

#include <taskwire/client.hpp>

#include "recovering.hpp"

/// A client whose broker refuses on the next connection what it took on the last one.
using namespace taskwire;
using namespace taskwire::test;
namespace c = spec::connection;
namespace ch = spec::channel;
namespace x = spec::exchange;
namespace q = spec::queue;
namespace b = spec::basic;

namespace {

client_options impatient() {
    client_options options;
    options.recovery.pause_first = 1ms;
    options.recovery.pause_max = 1ms;
    return options;
}

/// Consumes from queues of that name with a number behind it, on the same connection.
consumer consume_beside(recovering& with, const std::string& queue, std::uint16_t channel) {
    auto opening = with.near.open_consumer(queue, {}, use_future);
    with.far.open_channel();
    with.start_consumer(channel);
    return take(std::move(opening));
}

void close_for(recovering& with, const c::close& why) {
    with.far.send(0, why);
    with.far.expect<c::close_ok>();
    with.far.hang_up();
}

void refuse_login(recovering& with, const c::close& why) {
    with.far = with.listener.accept();
    with.far.expect_header();
    with.far.send_start();
    with.far.expect<c::start_ok>();
    with.far.send(0, why);
}

/// The new connection is told that the lost one still has the exclusive queue.
void lose_with_the_queue_still_held(recovering& with) {
    with.lose_and_reconnect();
    with.far.open_channel();
    with.far.expect<q::declare>();
    with.far.send(1, ch::close{405, "RESOURCE_LOCKED - cannot obtain exclusive access", 50, 10});
    with.far.expect<ch::close_ok>();
}

} // namespace

TEST_SUITE("refusal") {
    TEST_CASE("an entry for which the broker closes the connection is told and not sent again") {
        recovering with{impatient()};
        with.request(x::declare{.exchange = "any", .type = "x-random", .durable = false},
                     x::declare_ok{});
        with.request(q::declare{.queue = "jobs", .durable = false}, q::declare_ok{"jobs"});
        with.lose_and_reconnect();
        for (int loss = 0; loss < 2; ++loss) {
            with.far.open_channel();
            if (loss == 0) {
                with.far.expect<x::declare>();
                close_for(with,
                          {503, "COMMAND_INVALID - unknown exchange type 'x-random'", 40, 10});
                with.reconnect();
                with.far.open_channel();
            }
            CHECK(with.far.expect<q::declare>()->queue == "jobs");
            with.far.send(1, q::declare_ok{"jobs"});
            const auto report = with.seen.recovered();
            CHECK(report.restored == 1);
            REQUIRE(report.failures.size() == 1);
            CHECK(report.failures[0].what == "exchange.declare any");
            CHECK(report.failures[0].why.text ==
                  "COMMAND_INVALID - unknown exchange type 'x-random'");
            with.far.expect<ch::close>();
            if (loss == 0)
                with.lose_and_reconnect();
        }
    }

    TEST_CASE("a consumer for which the broker closes the connection ends with its words") {
        recovering with{impatient()};
        auto opening = with.near.open_consumer("stream", {}, use_future);
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        close_for(with, {540, "NOT_IMPLEMENTED - no", 60, 20});
        CHECK(failure_of(std::move(opening)).code() == reply_code::not_implemented);
        with.reconnect();
        const auto report = with.seen.recovered();
        CHECK(report.consumers == 0);
        REQUIRE(report.failures.size() == 1);
        CHECK(report.failures[0].what == "basic.consume stream");
    }

    TEST_CASE("when any of several consumers may be the cause they begin one by one") {
        recovering with{impatient()};
        const auto one = with.consume("one");
        const auto two = consume_beside(with, "two", 2);
        const auto three = consume_beside(with, "three", 3);
        auto waiting_of_one = one.next(use_future);
        auto waiting_of_two = two.next(use_future);
        with.lose_and_reconnect();
        for (std::uint16_t channel = 1; channel <= 3; ++channel)
            with.far.open_channel();
        for (std::uint16_t channel = 1; channel <= 3; ++channel) {
            with.far.expect<b::qos>();
            with.far.send(channel, b::qos_ok{});
        }
        for (int i = 0; i < 3; ++i)
            with.far.expect<b::consume>();
        const c::close refusal{540, "NOT_IMPLEMENTED - no", 60, 20};
        close_for(with, refusal);
        with.reconnect();
        CHECK(with.accept_consumer(1) == "one");
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(2, b::qos_ok{});
        CHECK(with.far.expect<b::consume>()->queue == "two");
        close_for(with, refusal);
        CHECK(failure_of(std::move(waiting_of_two)).code() == reply_code::not_implemented);
        with.reconnect();
        CHECK(with.accept_consumer(1) == "one");
        CHECK(with.accept_consumer(2) == "three");
        CHECK(with.seen.recovered().consumers == 2);
        CHECK(!is_ready(waiting_of_one));
    }

    TEST_CASE("a queue that the lost connection still holds is waited for, with its consumer") {
        recovering with{impatient()};
        with.request(q::declare{.queue = "mine", .exclusive = true}, q::declare_ok{"mine"});
        const auto from = with.consume("mine", 2);
        auto waiting = from.next(use_future);
        lose_with_the_queue_still_held(with);
        const auto report = with.seen.recovered(); // all else is there
        CHECK(report.failures.empty());
        REQUIRE(report.refused_for_now.size() == 1);
        CHECK(report.refused_for_now[0].what == "queue.declare mine");
        CHECK(!is_ready(waiting));
        with.far.open_channel();
        with.far.expect<q::declare>();
        with.far.send(1, q::declare_ok{"mine"});
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        with.accept_consumer(2);
        const auto rest = with.seen.next<client_event::completed>();
        CHECK(rest.restored == 1);
        CHECK(rest.consumers == 1);
        CHECK(rest.failures.empty());
        with.far.send_message(2, b::deliver{"ctag", 1, false, "", "mine"}, {}, "task");
        CHECK(take(std::move(waiting)).body() == "task");
    }

    TEST_CASE("a binding waits for the exchange of another program, and its consumer does not") {
        recovering with{impatient()};
        with.request(q::bind{.queue = "jobs", .exchange = "late"}, q::bind_ok{});
        const auto from = with.consume("jobs", 2);
        with.lose_and_reconnect();
        const auto refuse = [&] {
            const auto channel = with.far.open_channel();
            CHECK(with.far.expect<q::bind>()->exchange == "late");
            with.far.send(channel,
                          ch::close{404, "NOT_FOUND - no exchange 'late' in vhost '/'", 50, 20});
            with.far.expect<ch::close_ok>();
        };
        refuse();
        with.start_consumer(with.far.open_channel());
        const auto report = with.seen.recovered();
        CHECK(report.failures.empty());
        REQUIRE(report.refused_for_now.size() == 1);
        CHECK(report.refused_for_now[0].what == "queue.bind jobs to late");
        refuse();
        const auto channel = with.far.open_channel();
        with.far.expect<q::bind>();
        with.far.send(channel, q::bind_ok{});
        CHECK(with.seen.next<client_event::completed>().restored == 1);
        with.far.expect<ch::close>();
    }

    TEST_CASE("a queue that is away does not end its consumer with the connection") {
        recovering with{impatient()};
        const auto from = with.consume("jobs");
        auto waiting = from.next(use_future);
        with.lose_and_reconnect();
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        close_for(with, {541, "INTERNAL_ERROR - timed out consuming from quorum queue", 60, 20});
        with.reconnect();
        const auto report = with.seen.recovered(); // others need not wait for it
        CHECK(report.consumers == 0);
        REQUIRE(report.refused_for_now.size() == 1);
        CHECK(report.refused_for_now[0].what == "basic.consume jobs");
        CHECK(with.accept_consumer() == "jobs");
        CHECK(with.seen.next<client_event::completed>().consumers == 1);
        with.deliver(1, "task");
        CHECK(take(std::move(waiting)).body() == "task");
    }

    TEST_CASE("what is left out from then on costs no pause") {
        client_options options;
        options.recovery.pause_first = options.recovery.pause_max = 60s;
        options.seed = 1234567; // draws a first pause of 33 s
        recovering with{options};
        for (const char* name : {"one", "two", "three"})
            with.request(x::declare{.exchange = name, .type = "x-gone", .durable = false},
                         x::declare_ok{});
        const auto from = with.consume("stream", 2);
        auto waiting = from.next(use_future);
        with.lose_and_reconnect();
        for (const char* name : {"one", "two", "three"}) {
            with.far.open_channel();
            CHECK(with.far.expect<x::declare>()->exchange == name);
            close_for(with, {503, "COMMAND_INVALID - unknown exchange type 'x-gone'", 40, 10});
            with.reconnect();
        }
        with.far.open_channel();
        with.far.expect<b::qos>();
        with.far.send(1, b::qos_ok{});
        with.far.expect<b::consume>();
        close_for(with, {540, "NOT_IMPLEMENTED - no", 60, 20});
        CHECK(failure_of(std::move(waiting)).code() == reply_code::not_implemented);
        with.reconnect();
        CHECK(with.seen.recovered().failures.size() == 4);
    }

    TEST_CASE("a queue about which no host answers does not keep the others waiting") {
        recovering with{with_short_request_timeout(impatient())};
        with.request(q::declare{.queue = "dead", .durable = false}, q::declare_ok{"dead"});
        with.request(q::declare{.queue = "jobs", .durable = false}, q::declare_ok{"jobs"});
        with.lose_and_reconnect();
        with.far.open_channel();
        CHECK(with.far.expect<q::declare>()->queue == "dead");
        with.far.expect<ch::close>(); // it is not answered in time: is it this host?
        with.far.expect_goodbye();
        with.reconnect();
        with.far.open_channel();
        CHECK(with.far.expect<q::declare>()->queue == "dead");
        with.far.expect<ch::close>();
        with.far.send(1, ch::close_ok{});
        const auto channel = with.far.open_channel();
        CHECK(with.far.expect<q::declare>()->queue == "jobs");
        with.far.send(channel, q::declare_ok{"jobs"});
        const auto report = with.seen.recovered();
        CHECK(report.restored == 1);
        REQUIRE(report.refused_for_now.size() == 1);
        CHECK(report.refused_for_now[0].what == "queue.declare dead");
        CHECK(report.refused_for_now[0].why.code == errc::request_timed_out);
    }

    TEST_CASE("who comes while something is refused for now is served") {
        client_options options;
        options.recovery.pause_first = 30s;
        options.seed = 1234567; // draws a first pause of 16 s
        recovering with{options};
        with.request(q::declare{.queue = "mine", .exclusive = true}, q::declare_ok{"mine"});
        lose_with_the_queue_still_held(with);
        CHECK(with.seen.recovered().refused_for_now.size() == 1);
        const auto to = with.open_publisher();
        const auto from = with.consume("jobs", 2);
        with.far.send_message(2, b::deliver{"ctag", 1, false, "", "jobs"}, {}, "task");
        CHECK(take(from.next(use_future)).body() == "task");
    }

    TEST_CASE("a consumer whose queue has no node waits for it, in the end for nothing") {
        client_options options;
        options.recovery.pause_first = 100ms;
        options.seed = 1234567; // draws a first pause of 79 ms
        options.recovery.retry_refused_for = 1ms;
        recovering with{options};
        const auto from = with.consume("jobs");
        auto waiting = from.next(use_future);
        with.lose_and_reconnect();
        const auto refuse = [&] {
            with.far.open_channel();
            with.far.expect<b::qos>();
            with.far.send(1, b::qos_ok{});
            with.far.expect<b::consume>();
            with.far.send(1, ch::close{404,
                                       "NOT_FOUND - home node 'b' of durable queue 'jobs' is "
                                       "down or inaccessible",
                                       60, 20});
            with.far.expect<ch::close_ok>();
        };
        refuse();
        CHECK(with.seen.recovered().refused_for_now.at(0).what == "basic.consume jobs");
        refuse();
        CHECK(failure_of(std::move(waiting)).code() == reply_code::not_found);
        CHECK(with.seen.next<client_event::completed>().failures.size() == 1);
    }

    TEST_CASE("a login that is refused after a loss is tried again, and each pause tells why") {
        recovering with{impatient()};
        with.lose();
        refuse_login(with, {403, "ACCESS_REFUSED - Login was refused", 0, 0});
        CHECK(with.seen.next<client_event::waiting>().why.code == errc::login_refused);
        with.reconnect();
        with.seen.recovered();
    }

    TEST_CASE("a connection above a limit is waited for at the start, too") {
        client_thread runner;
        server listener;
        client_options options = impatient();
        options.connect = options_for(listener.port());
        auto opening = client::open(runner.executor(), options, use_future);
        auto far = listener.accept();
        far.expect_header();
        far.send_start();
        far.expect<c::start_ok>();
        far.send(0, c::close{530, "NOT_ALLOWED - connection limit (1) is reached", 10, 40});
        far = listener.accept();
        far.open();
        take(std::move(opening));
    }
}

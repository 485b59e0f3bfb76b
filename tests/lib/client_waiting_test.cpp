#include <doctest/doctest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>

#include <taskwire/client.hpp>

#include "recovering.hpp"

/// Requests and consumers that have to wait for a part of the recovery.
namespace taskwire::test {
namespace {

client_options with_request_wait(std::chrono::milliseconds time) {
    client_options options;
    options.request_wait = time;
    return options;
}

constexpr spec::queue::purge purge_jobs{.queue = "jobs"};

} // namespace

TEST_SUITE("client") {
    TEST_CASE("with request_wait a request is sent when the topology is restored") {
        recovering fixture{with_request_wait(1min)};
        fixture.request(spec::queue::declare{.exclusive = true},
                        spec::queue::declare_ok{"amq.gen-1"});
        fixture.lose();
        auto purging = fixture.near.request(spec::queue::purge{.queue = "amq.gen-1"}, use_future);
        fixture.reconnect();
        fixture.far.open_channel();
        fixture.far.expect<spec::queue::declare>();
        fixture.far.send(1, spec::queue::declare_ok{"amq.gen-2"});
        fixture.far.expect<spec::channel::close>();
        const auto channel = fixture.far.open_channel();
        CHECK(fixture.far.expect<spec::queue::purge>()->queue == "amq.gen-2");
        fixture.far.send(channel, spec::queue::purge_ok{3});
        CHECK(take(std::move(purging))->message_count == 3);
    }

    TEST_CASE("waiting requests fail with the reason for the outage when their time is up") {
        recovering fixture{with_request_wait(30ms)};
        fixture.lose();
        const auto start = std::chrono::steady_clock::now();
        auto first = fixture.near.request(purge_jobs, use_future);
        CHECK(failure_of(fixture.near.request(purge_jobs, use_future)).code() ==
              errc::connection_lost);
        CHECK(failure_of(std::move(first)).code() == errc::connection_lost);
        CHECK((std::chrono::steady_clock::now() - start >= 30ms));
    }

    TEST_CASE("a waiting request ends when it is cancelled, or the client is closed") {
        asio::cancellation_signal signal;
        std::promise<std::error_code> cancelled;
        recovering fixture{with_request_wait(1h)};
        fixture.lose();
        asio::post(fixture.near.get_executor(), [&] {
            const auto done = [&](std::error_code code, const auto&) { cancelled.set_value(code); };
            fixture.near.request(purge_jobs, asio::bind_cancellation_slot(signal.slot(), done));
            signal.emit(asio::cancellation_type::terminal);
        });
        CHECK(take(cancelled.get_future()) == make_error_code(asio::error::operation_aborted));
        auto purging = fixture.near.request(purge_jobs, use_future);
        take(fixture.near.close(use_future));
        CHECK(failure_of(std::move(purging)).code() == errc::connection_closed);
    }

    TEST_CASE("a consumer whose queue vanishes during the replay starts after its redeclaration") {
        recovering fixture;
        fixture.request(
            spec::queue::declare{.queue = "jobs", .durable = false, .auto_delete = true},
            spec::queue::declare_ok{"jobs"});
        const auto jobs = fixture.consume("jobs", 2);
        fixture.lose_and_reconnect();
        const auto accept_declaration = [&] {
            const auto channel = fixture.far.open_channel();
            fixture.far.expect<spec::queue::declare>();
            fixture.far.send(channel, spec::queue::declare_ok{"jobs"});
            fixture.far.expect<spec::channel::close>();
        };
        accept_declaration();
        const auto refused = fixture.far.open_channel();
        fixture.far.expect<spec::basic::qos>();
        fixture.far.send(refused, spec::basic::qos_ok{});
        fixture.far.expect<spec::basic::consume>();
        fixture.far.send(
            refused, spec::channel::close{404, "NOT_FOUND - no queue 'jobs' in vhost '/'", 60, 20});
        fixture.far.expect<spec::channel::close_ok>();
        accept_declaration();
        CHECK(fixture.start_consumer(fixture.far.open_channel()) == "jobs");
        const auto report = fixture.seen.recovered();
        CHECK(report.restored == 1);
        CHECK(report.consumers == 1);
        CHECK(report.failures.empty());
        CHECK_FALSE(jobs.reason());
    }
}

} // namespace taskwire::test

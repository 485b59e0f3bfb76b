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
        recovering with{with_request_wait(1min)};
        with.request(spec::queue::declare{.exclusive = true}, spec::queue::declare_ok{"amq.gen-1"});
        with.lose();
        auto purging = with.near.request(spec::queue::purge{.queue = "amq.gen-1"}, use_future);
        with.reconnect();
        with.far.open_channel();
        with.far.expect<spec::queue::declare>();
        with.far.send(1, spec::queue::declare_ok{"amq.gen-2"});
        with.far.expect<spec::channel::close>();
        const auto channel = with.far.open_channel();
        CHECK(with.far.expect<spec::queue::purge>()->queue == "amq.gen-2");
        with.far.send(channel, spec::queue::purge_ok{3});
        CHECK(take(std::move(purging))->message_count == 3);
    }

    TEST_CASE("waiting requests fail with the reason for the outage when their time is up") {
        recovering with{with_request_wait(30ms)};
        with.lose();
        const auto start = std::chrono::steady_clock::now();
        auto first = with.near.request(purge_jobs, use_future);
        CHECK(failure_of(with.near.request(purge_jobs, use_future)).code() ==
              errc::connection_lost);
        CHECK(failure_of(std::move(first)).code() == errc::connection_lost);
        CHECK((std::chrono::steady_clock::now() - start >= 30ms));
    }

    TEST_CASE("a waiting request ends when it is cancelled, or the client is closed") {
        asio::cancellation_signal signal;
        std::promise<std::error_code> cancelled;
        recovering with{with_request_wait(1h)};
        with.lose();
        asio::post(with.near.get_executor(), [&] {
            const auto done = [&](std::error_code code, const auto&) { cancelled.set_value(code); };
            with.near.request(purge_jobs, asio::bind_cancellation_slot(signal.slot(), done));
            signal.emit(asio::cancellation_type::terminal);
        });
        CHECK(take(cancelled.get_future()) == make_error_code(asio::error::operation_aborted));
        auto purging = with.near.request(purge_jobs, use_future);
        take(with.near.close(use_future));
        CHECK(failure_of(std::move(purging)).code() == errc::connection_closed);
    }

    TEST_CASE("a consumer whose queue vanishes during the replay starts after its redeclaration") {
        recovering with;
        with.request(spec::queue::declare{.queue = "jobs", .auto_delete = true},
                     spec::queue::declare_ok{"jobs"});
        const auto jobs = with.consume("jobs", 2);
        with.lose_and_reconnect();
        const auto accept_declaration = [&] {
            const auto channel = with.far.open_channel();
            with.far.expect<spec::queue::declare>();
            with.far.send(channel, spec::queue::declare_ok{"jobs"});
            with.far.expect<spec::channel::close>();
        };
        accept_declaration();
        const auto refused = with.far.open_channel();
        with.far.expect<spec::basic::qos>();
        with.far.send(refused, spec::basic::qos_ok{});
        with.far.expect<spec::basic::consume>();
        with.far.send(
            refused, spec::channel::close{404, "NOT_FOUND - no queue 'jobs' in vhost '/'", 60, 20});
        with.far.expect<spec::channel::close_ok>();
        accept_declaration();
        CHECK(with.start_consumer(with.far.open_channel()) == "jobs");
        const auto report = with.seen.recovered();
        CHECK(report.restored == 1);
        CHECK(report.consumers == 1);
        CHECK(report.failures.empty());
        CHECK_FALSE(jobs.reason());
    }
}

} // namespace taskwire::test

#include "ledger.hpp"

/// `milliseconds::max()` means "no limit".
namespace taskwire::test {
namespace {

constexpr auto no_limit = std::chrono::milliseconds::max();

client_options without_time_limits(client_options options) {
    auto& protocol = options.connect.protocol;
    auto& recovery = options.recovery;
    for (auto* time : {&options.connect.connect_timeout, &protocol.handshake_timeout,
                       &protocol.request_timeout, &protocol.close_timeout, &options.request_wait,
                       &recovery.pause_max, &recovery.stable_after, &recovery.retry_refused_for})
        *time = no_limit;
    recovery.reconnect_for = recovery.start_for = no_limit;
    return options;
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a program works without any time limit", Api, asio_api, blocking_api,
                       loop_api) {
        message_ledger ledger{{}, 1};
        Api program{without_time_limits(ledger.program_options())};
        ledger.declare_and_consume(program);
        handle(program, ledger, next_of(program));
        program.close();
        ledger.judge();
    }

    TEST_CASE_FIXTURE(site, "a wait for a confirm or a delivery needs no time limit") {
        const auto queue = new_queue();
        client_thread thread;
        const auto program =
            take(taskwire::client::open(thread.executor(), broker.options(), use_future));
        const auto consumer = take(program.open_consumer(queue, {}, use_future));
        auto next = consumer.next_within(no_limit, use_future);
        const auto sender = take(program.open_publisher({.confirm_timeout = no_limit}, use_future));
        CHECK(take(sender.publish({.routing_key = queue}, {}, "late", use_future)).confirmed());
        CHECK(take(std::move(next)).has_value());
    }
}

} // namespace
} // namespace taskwire::test

#include <asio/detached.hpp>

#include "ledger.hpp"

/// How a single active consumer hands its queue over to a standby.
namespace taskwire::test {
namespace {

template <class Scenario>
void with_every_ordered_queue(const Scenario& scenario) {
    for (const std::string queue_type : {"classic", "quorum"})
        for (const bool declares : {false, true}) {
            CAPTURE(queue_type);
            CAPTURE(declares);
            const message_ledger ledger{{.queue_type = queue_type, .merges_acks = false},
                                        200,
                                        {{"x-single-active-consumer", true}}};
            scenario(ledger, declares, declares ? on_close::automatic : on_close::keep_order);
        }
}

void expect_in_order_from(int first, const blocking::consumer& standby) {
    for (int number = first; number < 200; ++number)
        REQUIRE(take(standby).body() == std::to_string(number));
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a standby takes over in order after a burst of acknowledgements", Api,
                       asio_api, blocking_api, loop_api) {
        with_every_ordered_queue([](const message_ledger& ledger, bool declares, on_close choice) {
            Api program{ledger.program_options()};
            if (declares)
                program.declare(ledger.declaration());
            program.consume(ledger.queue(), {.prefetch_count = 100, .on_close = choice});
            std::vector<delivery> taken(80);
            for (auto& message : taken)
                message = next_of(program);
            const auto standby = ledger.client.open_consumer(ledger.queue(), {.prefetch_count = 0});
            for (const auto& message : taken)
                program.ack(message);
            program.close();
            expect_in_order_from(80, standby);
        });
    }

    TEST_CASE_TEMPLATE("short runs of a single active consumer spend no last attempt", Api,
                       asio_api, blocking_api, loop_api) {
        if (!has_free_requeue(either_broker{}.options()))
            return;
        for (const int limit : {0, 2}) {
            message_ledger ledger{
                {.options = {.prefetch_count = 30}},
                30,
                {{"x-single-active-consumer", true}, {"x-delivery-limit", limit}}};
            for (int run = 0; run < 5; ++run) {
                auto options = ledger.program_options();
                options.connect.on_log = [](log_level, std::string_view, std::string_view) {};
                Api program{options};
                ledger.declare_and_consume(program);
                handle(program, ledger, next_of(program));
                program.close();
                ledger.await_consumer_end();
            }
            ledger.judge();
        }
    }

    TEST_CASE("a standby takes over in order after a drain <asio>") {
        for (const auto mode : {on_drain::finish_received, on_drain::finish_started}) {
            CAPTURE(mode);
            with_every_ordered_queue(
                [&](const message_ledger& ledger, bool declares, on_close choice) {
                    client_thread thread;
                    const auto program =
                        take(client::open(thread.executor(), ledger.program_options(), use_future));
                    if (declares)
                        take(program.request(ledger.declaration(), use_future));
                    const auto active = take(program.open_consumer(
                        ledger.queue(), {.prefetch_count = 50, .on_close = choice}, use_future));
                    take(active.ack(take(active.next(use_future)), use_future));
                    const auto standby =
                        ledger.client.open_consumer(ledger.queue(), {.prefetch_count = 0});
                    int handled_count = 1;
                    const auto handler = [&](const delivery&) {
                        if (++handled_count == 10)
                            active.drain(asio::detached);
                    };
                    take(active.run(handler, {.on_drain = mode}, use_future));
                    CHECK(handled_count <= (mode == on_drain::finish_started ? 10 : 60));
                    expect_in_order_from(handled_count, standby);
                });
        }
    }
}

} // namespace
} // namespace taskwire::test

#include <atomic>
#include <future>

#include "ledger.hpp"

/// Settlements, pauses, and the warnings of a consumer.
namespace taskwire::test {
namespace {

/// Counts the warnings that contain `words`.
client_options counting(client_options options, const char* words, std::atomic<int>& count) {
    options.connect.on_log = [words, &count](log_level level, std::string_view text, auto) {
        count += level == log_level::warning && text.find(words) != std::string_view::npos ? 1 : 0;
    };
    return options;
}

/// Takes a delivery, and waits over a minute for the next, in steps of that length.
template <class Api>
int count_stall_warnings(std::uint16_t prefetch, std::chrono::seconds step) {
    std::atomic<int> count = 0;
    message_ledger ledger{{.options = {.prefetch_count = prefetch}}, 1};
    Api program{counting(ledger.program_options(), "use up the prefetch", count)};
    ledger.declare_and_consume(program);
    const delivery_id forgotten = next_of(program);
    for (auto waited = 0s; waited < 64s; waited += step)
        CHECK_FALSE(program.next_within(step));
    program.nack(forgotten, true);
    handle(program, ledger, next_of(program));
    program.close();
    return count;
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("nack and reject requeue or discard, as they are told", Api, asio_api,
                       blocking_api, loop_api) {
        in_every_setting([](const setting& chosen) {
            for (const auto settle : {&Api::nack, &Api::reject}) {
                message_ledger ledger{chosen, 1};
                Api program{ledger.program_options()};
                ledger.declare_and_consume(program);
                (program.*settle)(next_of(program), true);
                const auto repeated = next_of(program);
                CHECK(repeated.redelivered());
                (program.*settle)(repeated, false);
                ledger.note_handled(repeated);
                program.close();
                ledger.judge();
            }
        });
    }

    TEST_CASE_TEMPLATE("nack_up_to requeues or discards the earlier deliveries too", Api, asio_api,
                       blocking_api, loop_api) {
        for (const std::string queue_type : {"classic", "quorum"}) {
            message_ledger ledger{{.queue_type = queue_type, .options = {.prefetch_count = 3}}, 3};
            Api program{ledger.program_options()};
            ledger.declare_and_consume(program);
            const std::array first{next_of(program), next_of(program), next_of(program)};
            program.nack_up_to(first[1], true);
            const std::array repeated{next_of(program), next_of(program)};
            program.nack_up_to(repeated[0], false);
            ledger.note_handled(first[2]);
            ledger.note_handled(repeated[0]);
            program.close();
            ledger.judge();
        }
    }

    TEST_CASE_TEMPLATE("acknowledgements leave the deliveries between them unsettled", Api,
                       asio_api, blocking_api, loop_api) {
        in_every_setting([](const setting& chosen) {
            message_ledger ledger{chosen, chosen.options.prefetch_count};
            Api program{ledger.program_options()};
            ledger.declare_and_consume(program);
            for (int number = 0; number < chosen.options.prefetch_count; ++number)
                if (const auto message = next_of(program); number != 100 && number != 150)
                    handle(program, ledger, message);
            program.close();
            ledger.judge();
        });
    }

    TEST_CASE("a consumer merges acknowledgements by default, but not with the double's options") {
        CHECK(connect_options{}.merge_acks);
        CHECK_FALSE(testing::broker{}.options().connect.merge_acks);
        constexpr std::uint16_t count = 1000;
        constexpr std::uint64_t ack_size = 21;
        for (const bool merges_acks : {false, true}) {
            message_ledger ledger{{.merges_acks = merges_acks}, count};
            const blocking::client program{ledger.program_options()};
            const auto consumer = program.open_consumer(ledger.queue(), {.prefetch_count = count});
            for (int number = 0; number < count; ++number)
                handle(consumer, ledger, take(consumer));
            consumer.close();
            CHECK((program.read_counters().bytes_sent < count * ack_size) == merges_acks);
            ledger.judge();
        }
    }

    TEST_CASE_TEMPLATE("an acknowledgement waits for its delay, or for half of the prefetch", Api,
                       asio_api, blocking_api, loop_api) {
        for (const auto delay : {200ms, std::chrono::milliseconds::max()}) {
            message_ledger ledger{{.options = {.prefetch_count = 4, .ack_delay = delay}}, 5};
            Api program{ledger.program_options()};
            ledger.declare_and_consume(program);
            const std::array taken{next_of(program), next_of(program), next_of(program),
                                   next_of(program)};
            const auto start = std::chrono::steady_clock::now();
            handle(program, ledger, taken[1]);
            if (delay != 200ms) {
                CHECK_FALSE(program.next_within(250ms));
                handle(program, ledger, taken[0]);
            }
            CHECK(next_of(program).body() == "4");
            CHECK(std::chrono::steady_clock::now() - start >= 200ms);
            program.close();
            ledger.judge();
        }
    }

    TEST_CASE_TEMPLATE("a consumer with the longest tag resumes and changes its prefetch", Api,
                       asio_api, blocking_api, loop_api) {
        const std::string tag = std::string(252, 'x') + "\xe2\x82\xac";
        message_ledger ledger{{.options = {.consumer_tag = tag}}, 6};
        Api program{ledger.program_options()};
        ledger.declare_and_consume(program);
        CHECK(next_of(program).consumer_tag() == tag);
        program.pause();
        program.resume();
        CHECK(next_of(program).consumer_tag() == std::string(252, 'x') + "-2");
        program.set_prefetch(3);
        for (const auto* body : {"2", "3", "4"})
            CHECK(next_of(program).body() == body);
        program.close();
        ledger.judge();
    }

    TEST_CASE("a close that costs an unseen redelivered message an attempt warns once <blocking>") {
        const auto count_warnings = [](const std::string& queue_type, on_close choice) {
            std::atomic<int> count = 0;
            const message_ledger ledger{{.queue_type = queue_type}, 3};
            {
                const blocking::client program{
                    counting(ledger.program_options(), "never saw", count)};
                for (int run = 0; run < 3; ++run) {
                    const auto consumer = program.open_consumer(
                        ledger.queue(), {.prefetch_count = 3, .on_close = choice});
                    while (program.read_counters().unacknowledged != 3)
                        program.request(spec::queue::declare{ledger.queue(), true});
                    consumer.close();
                    ledger.await_consumer_end();
                }
            }
            return count.load();
        };
        const bool is_free = has_free_requeue(either_broker{}.options());
        CHECK(count_warnings("quorum", on_close::keep_order) == 1);
        CHECK(count_warnings("quorum", on_close::keep_attempts) == (is_free ? 0 : 1));
        CHECK(count_warnings("quorum", on_close::plain) == 1);
        CHECK(count_warnings("classic", on_close::keep_order) == 0);
    }
}

TEST_SUITE("stall") {
    TEST_CASE("a forgotten acknowledgement is logged once, if it stalls the consumer") {
        std::array stalled{aside([] { return count_stall_warnings<asio_api>(1, 64s); }),
                           aside([] { return count_stall_warnings<blocking_api>(1, 2s); }),
                           aside([] { return count_stall_warnings<loop_api>(1, 2s); })};
        CHECK(count_stall_warnings<blocking_api>(2, 64s) == 0);
        for (auto& count : stalled)
            CHECK(count.get() == 1);
    }
}

} // namespace
} // namespace taskwire::test

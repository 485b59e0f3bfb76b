#include "ledger.hpp"

/// Calls and settings with which the broker would lose messages.
namespace taskwire::test {
namespace {

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a negative delivery limit is refused where it would discard messages", Api,
                       asio_api, blocking_api, loop_api) {
        site place;
        const auto properties = asio_api{place.broker.options()}.server_properties();
        const bool discards = detail::version_of(properties) < detail::broker_version{4, 0, 0};
        const auto queue = place.declared.emplace_back(place.new_name());
        const table unlimited{{"x-queue-type", "quorum"}, {"x-delivery-limit", -1}};
        Api program{place.broker.options()};
        const auto fault = program.try_declare({.queue = queue, .arguments = unlimited});
        CHECK((discards ? fault == std::errc::operation_not_supported : !fault));

        const auto lookup =
            program.try_declare({.queue = queue, .passive = true, .arguments = unlimited});
        CHECK((discards ? lookup == reply_code::not_found : !lookup));
    }

    TEST_CASE_TEMPLATE("a call that would delete a declared auto-delete queue is refused", Api,
                       asio_api, blocking_api, loop_api) {
        for (const bool is_exclusive : {false, true}) {
            CAPTURE(is_exclusive);
            site place;
            const auto queue = place.declared.emplace_back(place.new_name());
            Api program{place.broker.options()};
            REQUIRE(!program.try_declare({.queue = queue, .auto_delete = true}));
            place.fill(queue, {"0", "1", "2"});
            program.consume(queue, {.exclusive = is_exclusive});
            const auto first = next_of(program);

            CHECK(program.try_pause() == std::errc::operation_not_supported);
            CHECK(!program.try_set_prefetch(1));
            if (is_exclusive)
                CHECK(program.try_set_prefetch(2) == std::errc::operation_not_supported);
            program.ack(first);
            for (const std::string_view body : {"1", "2"}) {
                const auto message = next_of(program);
                CHECK(message.body() == body);
                program.ack(message);
            }
            if (!is_exclusive)
                CHECK(!program.try_set_prefetch(2));
        }
    }

    TEST_CASE_TEMPLATE("the overflow of a no_ack consumer loses no message", Api, asio_api,
                       blocking_api, loop_api) {
        for (const std::string queue_type : {"classic", "quorum"}) {
            CAPTURE(queue_type);
            message_ledger ledger{{.queue_type = queue_type}, 0};
            Api program{ledger.program_options()};
            program.consume(ledger.queue(), {.no_ack = true, .delivery_count_max = 5});
            REQUIRE(!program.try_declare(ledger.declaration())); // so it is subscribed
            ledger.add_messages(1'000);
            ledger.await_consumer_end();
            CHECK(error_in([&] {
                      for (;;)
                          ledger.note_handled(next_of(program));
                  }) == std::errc::no_buffer_space);
            program.close();
            ledger.judge();
        }
    }

    TEST_CASE("without a callback, a refused pause goes to on_error <loop>") {
        const site place;
        std::string report;
        loop_client program{place.broker.options(), {.on_error = [&](const failure& fault) {
                                report = describe(fault);
                                program.close();
                            }}};
        const auto queue = place.new_name();
        program.request(spec::queue::declare{.queue = queue, .auto_delete = true});
        program.pause(program.consume(queue, {}, [](const delivery&) {}));
        program.run_for(patience);
        CHECK(report.find("auto-delete queue '" + queue + "'") != std::string::npos);
    }
}

} // namespace
} // namespace taskwire::test

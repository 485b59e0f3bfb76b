#include <vector>

#include "ledger.hpp"

/// What an orderly end does to acknowledged, unsettled and unseen messages.
namespace taskwire::test {
namespace {

/// How a program ends: a call before its last settlements, and one after them. The destructor
/// follows.
template <class Api>
struct ending {
    std::string name;
    void (Api::*stop)() = nullptr;
    void (Api::*close)() = nullptr;
};

template <class Api>
void call_if_set(Api& program, void (Api::*call)()) {
    if (call != nullptr)
        (program.*call)();
}

template <class Api, class Scenario>
void with_every_ending(const Scenario& scenario) {
    const std::vector<ending<Api>> endings{
        {"close the consumer", nullptr, &Api::close_consumer},
        {"close the client", nullptr, &Api::close},
        {"destroy", nullptr, nullptr},
        {"cancel, and close the client", &Api::cancel, &Api::close},
        {"cancel, and destroy", &Api::cancel, nullptr},
        {"pause, and close the consumer", &Api::pause, &Api::close_consumer}};
    for (const auto& end : endings) {
        CAPTURE(end.name);
        in_every_setting([&](const setting& chosen) { scenario(chosen, end); });
    }
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("what was acknowledged stays acknowledged", Api, asio_api, blocking_api,
                       loop_api) {
        with_every_ending<Api>([](const setting& chosen, const ending<Api>& end) {
            message_ledger ledger{chosen, chosen.options.prefetch_count};
            {
                Api program{ledger.program_options()};
                ledger.declare_and_consume(program);
                std::vector<delivery> taken(chosen.options.prefetch_count);
                for (auto& message : taken)
                    message = next_of(program);
                call_if_set(program, end.stop);
                for (const auto& message : taken)
                    handle(program, ledger, message);
                call_if_set(program, end.close);
            }
            ledger.judge();
        });
    }

    TEST_CASE_TEMPLATE("the acknowledgements of gets outlast a close", Api, asio_api, blocking_api,
                       loop_api) {
        in_every_setting([](const setting& chosen) {
            message_ledger ledger{chosen, chosen.options.prefetch_count};
            const auto other_queue = ledger.new_queue();
            Api program{ledger.program_options()};
            program.declare(ledger.declaration());
            std::vector<delivery> taken(chosen.options.prefetch_count);
            for (auto& message : taken)
                message = program.get(ledger.queue());
            for (const auto& message : taken)
                handle(program, ledger, message);
            // A reply from another queue does not prove that the first has committed the acks.
            program.get(other_queue);
            program.close();
            ledger.judge();
        });
    }

    TEST_CASE("a blocking close with a short timeout shortens the wait for a commit") {
        for (const bool closes_client : {false, true}) {
            message_ledger ledger{
                {.queue_type = "classic", .has_second_consumer = true, .merges_acks = false}, 50};
            const blocking::client program{ledger.program_options()};
            const auto consumer = program.open_consumer(ledger.queue(), {.prefetch_count = 50});
            std::vector<delivery> taken(50);
            for (auto& message : taken)
                message = take(consumer);
            consumer.cancel();
            for (const auto& message : taken)
                handle(consumer, ledger, message);
            CHECK_NOTHROW(closes_client ? program.close(950ms) : consumer.close(950ms));
            ledger.judge();
        }
    }

    TEST_CASE_TEMPLATE("a close costs an attempt only of what the program took", Api, asio_api,
                       blocking_api, loop_api) {
        const bool is_free = has_free_requeue(either_broker{}.options());
        with_every_ending<Api>([is_free](const setting& chosen, const ending<Api>& end) {
            message_ledger ledger{chosen, 50};
            std::map<std::string, std::uint64_t> unsettled;
            {
                Api program{ledger.program_options()};
                ledger.declare_and_consume(program);
                if (chosen.options.prefetch_count > 1)
                    unsettled.emplace(next_of(program).body(), 1);
                const auto last = next_of(program);
                call_if_set(program, end.stop);
                handle(program, ledger, last);
                call_if_set(program, end.close);
            }
            const auto failures = ledger.judge();
            if (is_free && chosen.queue_type == "quorum")
                CHECK(failures == unsettled);
        });
    }

    TEST_CASE_TEMPLATE("short runs do not use up the attempts in an undeclared queue", Api,
                       asio_api, blocking_api, loop_api) {
        if (!has_free_requeue(either_broker{}.options()))
            return;
        for (const auto choice : {on_close::automatic, on_close::keep_attempts}) {
            message_ledger ledger{
                {}, 30, {{"x-delivery-limit", choice == on_close::automatic ? 1 : 0}}};
            for (int run = 0; run < 8; ++run) {
                Api program{ledger.program_options()};
                program.consume(ledger.queue(), {.prefetch_count = 30, .on_close = choice});
                handle(program, ledger, next_of(program));
                program.close();
                ledger.await_consumer_end();
            }
            ledger.judge();
        }
    }

    TEST_CASE_TEMPLATE("a close spares returned messages that are still on their way", Api,
                       asio_api, blocking_api) {
        if (!has_free_requeue(either_broker{}.options()))
            return;
        for (const bool takes_one : {false, true}) {
            CAPTURE(takes_one);
            message_ledger ledger{{}, 10, {{"x-delivery-limit", 1}}};
            const auto crashing = ledger.client.open_consumer(
                ledger.queue(), {.prefetch_count = 10, .on_close = on_close::plain});
            for (int count = 0; count < 10; ++count)
                take(crashing);
            crashing.close();
            ledger.await_consumer_end();
            for (int run = 0; run < 4; ++run) {
                Api program{ledger.program_options()};
                program.consume(ledger.queue(), {});
                if (takes_one)
                    handle(program, ledger, next_of(program));
                program.close();
                ledger.await_consumer_end();
            }
            ledger.judge();
        }
    }

    TEST_CASE("a close that waits for a copy costs unseen messages no attempt <loop>") {
        if (!has_free_requeue(either_broker{}.options()))
            return;
        message_ledger ledger{{}, 1'000, {{"x-delivery-limit", 0}}};
        auto options = ledger.program_options();
        options.connect.on_log = [](auto...) {};
        loop_client program{options, {.on_throw = on_throw::requeue}};
        program.request(ledger.declaration());
        program.consume(ledger.queue(), {.prefetch_count = 1'000}, [&](const delivery& job) {
            ledger.note_handled(job);
            if (job.body() == "0")
                throw permanent_error{"the order is empty"};
            program.ack(job);
            program.close();
        });
        program.run_for(patience);
        ledger.declared.push_back(ledger.queue() + ".failed");
        CHECK(ledger.judge().empty());
    }

    TEST_CASE_TEMPLATE("a standby takes over in order", Api, asio_api, blocking_api, loop_api) {
        if (!has_free_requeue(either_broker{}.options()))
            return;
        for (const bool declares : {false, true}) {
            // Unless it knows the queue, a loop_client cancels a consumer with a small prefetch.
            const std::uint16_t prefetch = std::is_same_v<Api, loop_api> && !declares ? 33 : 5;
            const message_ledger ledger{{}, 50, {{"x-single-active-consumer", true}}};
            Api program{ledger.program_options()};
            if (declares)
                program.declare(ledger.declaration());
            program.consume(ledger.queue(), {.prefetch_count = prefetch});
            program.ack(next_of(program));
            const auto standby =
                ledger.client.open_consumer(ledger.queue(), {.prefetch_count = 50});
            program.close();
            for (int number = 1; number < 50; ++number)
                REQUIRE(take(standby).body() == std::to_string(number));
        }
    }

    // Without a cancel, RabbitMQ keeps the closed consumer as a standby, and activates it later.
    TEST_CASE_TEMPLATE("a close beside a standby of a higher priority stalls no successor", Api,
                       asio_api, blocking_api, loop_api) {
        if (!has_free_requeue(either_broker{}.options()))
            return;
        const message_ledger ledger{{}, 50, {{"x-single-active-consumer", true}}};
        Api program{ledger.program_options()};
        program.consume(ledger.queue(), {.prefetch_count = 5, .arguments = {{"x-priority", 1}}});
        CHECK(next_of(program).body() == "0");
        const auto standby =
            ledger.client.open_consumer(ledger.queue(), {.arguments = {{"x-priority", 10}}});
        program.close();
        standby.ack(take(standby));
        standby.close();
        CHECK_FALSE(take(ledger.client.open_consumer(ledger.queue())).body().empty());
    }
}

} // namespace
} // namespace taskwire::test

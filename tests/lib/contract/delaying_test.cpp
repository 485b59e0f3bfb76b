#include <taskwire/testing.hpp>

#include "services.hpp"
#include "watched_queue.hpp"

/// Tasks that reach a consumer before their time.
namespace taskwire::test {
namespace {

using wall_clock = std::chrono::system_clock;

table starting_at(wall_clock::time_point start) {
    const auto since_1970 = std::chrono::ceil<std::chrono::milliseconds>(start.time_since_epoch());
    return {{"task-not-before", std::int64_t{since_1970.count()}}};
}

struct delayed_queue : watched_queue {
    delayed_queue() {
        for (const auto* time : {"1000", "10000", "3600000"})
            declared.push_back(queue + ".retry." + time);
    }
    client_options postponing_options() {
        auto options = program_options();
        options.connect.postpone_early_tasks = true; // the test broker turns it off
        return options;
    }
};

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a delayed task comes on time, and holds up no other", Service, asio_service,
                       blocking_service, loop_service) {
        delayed_queue tasks;
        journal calls;
        const auto start = wall_clock::now() + 2'500ms;
        tasks.fill(tasks.queue, {"tomorrow"}, {.headers = starting_at(start + 2h)});
        tasks.fill(tasks.queue, {"soon"}, {.headers = starting_at(start)});
        tasks.fill(tasks.queue, {"now"}, {.headers = starting_at(start - 1h)});
        Service program{tasks.postponing_options(), {}};
        program.start(tasks.queue, {.prefetch_count = 2}, [&](const delivery& task) {
            CHECK((task.body() == "now" || wall_clock::now() >= start));
            calls.add(task.body());
        });
        for (const auto deadline = start + patience; calls.await(0).size() < 2;) {
            REQUIRE(wall_clock::now() < deadline);
            tasks.count_of(tasks.queue); // a round trip
            tasks.broker.let_pass(100ms);
        }
        auto seen = calls.await(2);
        program.stop();
        std::ranges::sort(seen);
        CHECK(seen == texts{"now", "soon"});
        CHECK(tasks.drain(tasks.queue + ".retry.3600000") == texts{"tomorrow"});
        CHECK(tasks.drain(tasks.queue).empty());
    }

    TEST_CASE_TEMPLATE("a task whose copy is refused waits in its consumer, beside the prefetch",
                       Api, asio_api, blocking_api, loop_api) {
        delayed_queue tasks;
        tasks.client.request(spec::queue::declare{.queue = tasks.queue + ".retry.1000"});
        journal warnings;
        auto options = tasks.postponing_options();
        options.connect.on_log = [&](log_level, std::string_view text, std::string_view) {
            if (text.starts_with("cannot move a delayed task"))
                warnings.add(text);
        };
        Api program{options};
        program.consume(tasks.queue, {});
        program.consumer_tag(); // so it is subscribed
        const auto start = wall_clock::now() + 5s;
        tasks.fill(tasks.queue, {"later"}, {.headers = starting_at(start)});
        tasks.fill(tasks.queue, {"now"});
        const auto first = next_of(program);
        CHECK(first.body() == "now");
        program.ack(first);
        CHECK(next_of(program).body() == "later");
        CHECK(wall_clock::now() >= start);
        CHECK(warnings.await(1).front().ends_with("delete that queue when it is empty"));
    }

    TEST_CASE("a delay is ignored where it does not apply <blocking>") {
        const auto check_handed_over = [](const table& further_headers,
                                          const consumer_options& consuming,
                                          bool client_postpones) {
            delayed_queue tasks;
            auto headers = starting_at(wall_clock::now() + 2h);
            for (const auto& [name, value] : table_view{further_headers})
                headers.append(name, value);
            tasks.fill(tasks.queue, {"task"}, {.headers = headers});
            auto options = tasks.program_options();
            options.connect.postpone_early_tasks = client_postpones;
            CHECK(take(blocking::client{options}.open_consumer(tasks.queue, consuming)).body() ==
                  "task");
        };
        check_handed_over({}, {.postpone_early_tasks = false}, true);
        check_handed_over({}, {}, false);
        check_handed_over({}, {.no_ack = true}, true);
        check_handed_over({{"task-queue", "mails"}, {"task-error", "cancelled"}}, {}, true);
    }

    TEST_CASE("the last second of a task does not take the only place in the prefetch") {
        delayed_queue tasks;
        const auto source = blocking::client{tasks.postponing_options()}.open_consumer(tasks.queue);
        tasks.fill(tasks.queue, {"soon"}, {.headers = starting_at(wall_clock::now() + 990ms)});
        tasks.fill(tasks.queue, {"now"});
        CHECK(take(source).body() == "now");
    }

    TEST_CASE("a task that a full retry queue has dropped is still early") {
        delayed_queue tasks;
        const auto full = tasks.declared.emplace_back(tasks.queue + ".retry.5");
        const table dropping{{"x-max-length", 0},
                             {"x-dead-letter-exchange", ""},
                             {"x-dead-letter-routing-key", tasks.queue}};
        tasks.client.request(spec::queue::declare{.queue = full, .arguments = dropping});
        tasks.fill(full, {"later"}, {.headers = starting_at(wall_clock::now() + 2h)});
        const auto source = blocking::client{tasks.postponing_options()}.open_consumer(tasks.queue);
        tasks.await_count(tasks.queue + ".retry.3600000", 1);
    }

    TEST_CASE("a close returns a task that waits for its last second") {
        testing::broker broker{patience};
        broker.declare_queue("jobs");
        auto options = broker.options();
        options.connect.postpone_early_tasks = true;
        const blocking::client client{options};
        const auto jobs = client.open_consumer("jobs", {.prefetch_count = 2});
        CHECK(client.open_publisher()
                  .publish({.routing_key = "jobs"},
                           {.headers = starting_at(wall_clock::now() + 900ms)}, "task")
                  .confirmed());
        client.close();
        CHECK(broker.bodies("jobs") == texts{"task"});
    }
}

} // namespace
} // namespace taskwire::test

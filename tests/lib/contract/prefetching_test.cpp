#include <atomic>

#include "services.hpp"
#include "watched_queue.hpp"

/// How `run_batches` raises the prefetch.
namespace taskwire::test {
namespace {

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("raising the prefetch keeps the order of messages that arrive meanwhile",
                       Service, asio_service, blocking_service) {
        for (int round = 0; round < 5; ++round) {
            watched_queue rows;
            journal calls;
            Service program{rows.program_options(), {}};
            program.start_batches(rows.queue, {}, {.size_max = 4, .wait_max = endless},
                                  recording(calls));
            rows.fill(rows.queue, {"0", "1", "2", "3"});
            CHECK(calls.await(1) == texts{"0 1 2 3"});
            program.stop();
        }
    }

    TEST_CASE_TEMPLATE("a raise that began with a single message keeps the order of a later burst",
                       Service, asio_service, blocking_service) {
        watched_queue rows;
        journal calls;
        Service program{rows.program_options(), {}};
        program.start_batches(rows.queue, {}, {.size_max = 20, .wait_max = 20ms},
                              [&](std::span<const delivery> batch) {
                                  for (const auto& row : batch)
                                      calls.add(row.body());
                              });
        texts bodies{"0"};
        rows.fill(rows.queue, bodies);
        calls.await(1);
        const spec::queue::declare check{.queue = rows.queue, .passive = true};
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (rows.client.request(check)->consumer_count != 1)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        while (bodies.size() < 40)
            bodies.push_back(std::to_string(bodies.size()));
        rows.fill(rows.queue, {bodies.begin() + 1, bodies.end()});
        CHECK(calls.await(bodies.size()) == bodies);
        program.stop();
    }

    TEST_CASE_TEMPLATE("bytes_max limits a batch and the raised prefetch", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, texts(16, std::string(1'000, 'x')));
        journal sizes;
        Service program{rows.program_options(), {}};
        program.start_batches(rows.queue, {}, {.wait_max = endless, .bytes_max = 4'500},
                              [&](std::span<const delivery> batch) {
                                  if (sizes.await(0).empty())
                                      rows.await_count(rows.queue, 16 - 1 - 4);
                                  sizes.add(std::to_string(batch.size()));
                              });
        CHECK(sizes.await(4) == texts(4, "4"));
        program.stop();
    }

    TEST_CASE_TEMPLATE("raising the prefetch never lets a standby work beside the active consumer",
                       Service, asio_service, blocking_service) {
        for (const std::string queue_type : {"classic", "quorum"}) {
            watched_queue rows{{{"x-queue-type", queue_type}, {"x-single-active-consumer", true}}};
            journal calls;
            std::atomic<int> running_count = 0;
            const auto handler = [&](std::span<const delivery> batch) {
                CHECK(++running_count == 1);
                rows.count_of(rows.queue); // a round trip, in which a standby could begin
                for (const auto& row : batch)
                    calls.add(row.body());
                --running_count;
            };
            texts bodies;
            while (bodies.size() < 30)
                bodies.push_back(std::to_string(bodies.size()));
            Service active{rows.program_options(), {}};
            Service standby{rows.program_options(), {}};
            for (auto* program : {&active, &standby})
                program->start_batches(rows.queue, {}, {.size_max = 10, .wait_max = 5ms}, handler);
            rows.fill(rows.queue, bodies);
            CHECK(calls.await(bodies.size()) == bodies);
            standby.stop();
            active.stop();
        }
    }
}

} // namespace
} // namespace taskwire::test

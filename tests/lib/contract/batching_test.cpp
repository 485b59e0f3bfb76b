#include <stdexcept>
#include <thread>

#include "services.hpp"
#include "watched_queue.hpp"

/// `run_batches`, which a loop_client does not have.
namespace taskwire::test {
namespace {

/// Like `recording`, but it throws for every batch with the message "bad".
template <class Exception = std::runtime_error>
batch_handler refusing_bad_rows(journal& calls) {
    return [record = recording(calls)](std::span<const delivery> batch) {
        record(batch);
        if (std::ranges::any_of(batch, [](const delivery& each) { return each.body() == "bad"; }))
            throw Exception{"a row violates a constraint"};
    };
}

/// A client has no event for a delivery that no handler has seen.
template <class Service>
void await_deliveries(Service& program, std::uint64_t count) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    while (program.received_count() < count)
        REQUIRE(std::chrono::steady_clock::now() < deadline);
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("full batches do not wait, and the prefetch is raised for them", Service,
                       asio_service, blocking_service) {
        for (const bool no_ack : {false, true}) {
            watched_queue rows;
            rows.fill(rows.queue, {"0", "1", "2", "3", "4", "5"});
            journal calls;
            Service program{rows.program_options(), {}};
            program.start_batches(rows.queue, {.no_ack = no_ack},
                                  {.size_max = 3, .wait_max = endless}, recording(calls));
            CHECK(calls.await(2) == texts{"0 1 2", "3 4 5"});
            program.stop();
            CHECK(rows.drain(rows.queue).empty());
        }
    }

    TEST_CASE_TEMPLATE("a partial batch is handed over after wait_max", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        journal calls;
        Service program{rows.program_options(), {}};
        program.start_batches(rows.queue, {.prefetch_count = 100}, {.wait_max = 50ms},
                              recording(calls));
        for (std::size_t count = 1; count <= 2; ++count) {
            const auto start = std::chrono::steady_clock::now();
            rows.fill(rows.queue, {"row"});
            CHECK(calls.await(count).back() == "row");
            CHECK(std::chrono::steady_clock::now() - start >= 40ms); // arrivals have a coarse time
        }
        program.stop();
    }

    TEST_CASE_TEMPLATE("a stop hands over the partial batch", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "1", "2", "3", "4"});
        journal calls;
        Service program{rows.program_options(), {}};
        program.start_batches(rows.queue, {.prefetch_count = 3},
                              {.size_max = 3, .wait_max = endless}, recording(calls));
        await_deliveries(program, 5);
        program.stop();
        CHECK(calls.await(2) == texts{"0 1 2", "3 4"});
        CHECK(rows.drain(rows.queue).empty());
    }

    TEST_CASE_TEMPLATE("a batch that throws is retried in place", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "1", "2", "3"});
        journal calls;
        Service program{rows.program_options(), {.requeue_pause = 1ms, .attempts_max = 1}};
        program.start_batches(
            rows.queue, {.prefetch_count = 4}, {.size_max = 2, .wait_max = endless},
            [record = recording(calls), count = 0](std::span<const delivery> batch) mutable {
                record(batch);
                CHECK_FALSE(batch.front().redelivered());
                if (++count <= 2)
                    throw std::runtime_error{"the database is down"};
            });
        CHECK(calls.await(4) == texts{"0 1", "0 1", "0 1", "2 3"});
        program.stop();
        CHECK(rows.drain(rows.queue).empty());
    }

    TEST_CASE_TEMPLATE(
        "after three failures a batch is halved, until a message has its own attempts", Service,
        asio_service, blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "bad", "2", "3", "4", "5"});
        journal calls;
        {
            Service program{rows.program_options(), {.requeue_pause = 1ms, .attempts_max = 2}};
            program.start_batches(rows.queue, {.prefetch_count = 6},
                                  {.size_max = 3, .wait_max = endless}, refusing_bad_rows(calls));
            CHECK(calls.await(9) ==
                  texts{"0 bad 2", "0 bad 2", "0 bad 2", "0 bad", "0", "bad", "bad", "2", "3 4 5"});
            program.stop();
        }
        CHECK(rows.take_all(rows.failed, 1) == texts{"bad"});
        CHECK(rows.drain(rows.queue).empty());
    }

    TEST_CASE_TEMPLATE("a permanent error splits a batch, and gives up only its cause", Service,
                       asio_service, blocking_service) {
        for (const bool no_ack : {false, true}) {
            watched_queue rows;
            rows.fill(rows.queue, {"0", "bad", "2"});
            journal calls;
            {
                Service program{rows.program_options(), {.requeue_pause = 1h}};
                program.start_batches(rows.queue, {.prefetch_count = 3, .no_ack = no_ack},
                                      {.size_max = 3, .wait_max = endless},
                                      refusing_bad_rows<permanent_error>(calls));
                CHECK(calls.await(5) == texts{"0 bad 2", "0 bad", "0", "bad", "2"});
                program.stop();
            }
            CHECK(rows.take_all(rows.failed, 1) == texts{"bad"});
        }
    }

    TEST_CASE_TEMPLATE("redeliveries have batches of their own, which split at the first failure",
                       Service, asio_service, blocking_service) {
        watched_queue rows;
        rows.fill_with_requeued(rows.queue, {"0", "bad"}, 1);
        rows.await_count(rows.queue, 2);
        rows.fill(rows.queue, {"2", "3", "4"});
        journal calls;
        Service program{rows.program_options(), {.requeue_pause = 1h, .attempts_max = 1}};
        program.start_batches(rows.queue, {.prefetch_count = 5},
                              {.size_max = 3, .wait_max = endless}, refusing_bad_rows(calls));
        CHECK(calls.await(4) == texts{"0 bad", "0", "bad", "2 3 4"});
        program.stop();
    }

    TEST_CASE_TEMPLATE("the good half of a batch is not split further", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "1", "2", "3", "bad", "5", "6", "7"});
        journal calls;
        Service program{rows.program_options(), {.requeue_pause = 1h}};
        program.start_batches(rows.queue, {}, {.size_max = 8, .wait_max = endless},
                              refusing_bad_rows<permanent_error>(calls));
        CHECK(calls.await(7) ==
              texts{"0 1 2 3 bad 5 6 7", "0 1 2 3", "bad 5 6 7", "bad 5", "bad", "5", "6 7"});
        program.stop();
    }

    TEST_CASE_TEMPLATE("a message that was redelivered twice runs alone, at the old prefetch",
                       Service, asio_service, blocking_service) {
        watched_queue rows;
        rows.fill_with_requeued(rows.queue, {"0", "1"}, 2);
        rows.await_count(rows.queue, 2);
        rows.fill(rows.queue, {"2", "3", "4"});
        journal calls;
        Service program{rows.program_options(), {}};
        program.start_batches(rows.queue, {.ack_delay = 1h}, {.size_max = 3, .wait_max = endless},
                              [&, record = recording(calls)](std::span<const delivery> batch) {
                                  if (batch.front().body() == "1")
                                      CHECK(rows.count_of(rows.queue) == 3);
                                  record(batch);
                              });
        CHECK(calls.await(3) == texts{"0", "1", "2 3 4"});
        program.stop();
    }

    TEST_CASE_TEMPLATE("what a handler has not settled itself follows its result", Service,
                       asio_service, blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "bad", "2"});
        journal calls;
        Service program{rows.program_options(), {.requeue_pause = 1ms}};
        program.start_batches(rows.queue, {}, {.size_max = 3, .wait_max = endless},
                              [&, record = recording(calls)](std::span<const delivery> batch) {
                                  record(batch);
                                  if (batch.size() != 3)
                                      return;
                                  program.reject(batch[1]);
                                  throw std::runtime_error{"the database is down"};
                              });
        CHECK(calls.await(2) == texts{"0 bad 2", "0 2"});
        program.stop();
        CHECK(rows.drain(rows.queue).empty());
    }

    TEST_CASE_TEMPLATE("at a stop, a failing batch goes back to its queue", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "bad", "2"});
        journal calls;
        {
            Service program{rows.program_options(), {.requeue_pause = 1h}};
            program.start_batches(rows.queue, {.prefetch_count = 3},
                                  {.size_max = 3, .wait_max = endless}, refusing_bad_rows(calls));
            calls.await(1);
            program.stop();
        }
        CHECK(calls.await(1) == texts{"0 bad 2"});
        CHECK(rows.take_all(rows.queue, 3) == texts{"0", "bad", "2"});
    }

    TEST_CASE_TEMPLATE("a batch may exceed the limits on waiting deliveries", Service, asio_service,
                       blocking_service) {
        for (const auto overflow : {on_overflow::close_channel, on_overflow::stop_reading}) {
            watched_queue rows;
            journal calls;
            Service program{rows.program_options(), {}};
            program.start_batches(rows.queue, {.delivery_bytes_max = 1, .on_overflow = overflow},
                                  {.size_max = 4, .wait_max = endless}, recording(calls));
            rows.fill(rows.queue, {"0", "1", "2", "3"});
            CHECK(calls.await(1) == texts{"0 1 2 3"});
            program.stop();
        }
    }

    TEST_CASE("after a slow handler, the next batch has its whole wait to fill up") {
        constexpr auto wait_max = 500ms;
        watched_queue rows;
        rows.fill(rows.queue, {"0", "1", "2", "3"});
        const blocking::client client{rows.program_options()};
        std::vector<std::size_t> sizes;
        client.open_consumer(rows.queue, {.prefetch_count = 3})
            .run_batches(
                [&](auto& batch) {
                    sizes.push_back(batch.size());
                    if (sizes.size() == 1)
                        std::this_thread::sleep_for(wait_max); // the third delivery grows old
                    else
                        client.request_stop();
                },
                {.size_max = 2, .wait_max = wait_max});
        CHECK(sizes == std::vector<std::size_t>{2, 2});
    }

    TEST_CASE("the log tells a failed batch from a failed message") {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "bad"});
        journal calls;
        journal warnings;
        auto options = rows.program_options();
        options.connect.on_log = [&](log_level, std::string_view text, std::string_view) {
            if (text.find("constraint") != std::string_view::npos)
                warnings.add(text);
        };
        blocking_service program{options, {.on_throw = on_throw::reject}};
        program.start_batches(rows.queue, {.prefetch_count = 2},
                              {.size_max = 2, .wait_max = endless},
                              refusing_bad_rows<permanent_error>(calls));
        const auto lines = warnings.await(2);
        CHECK(lines[0].ends_with("constraint (in a batch of 2)"));
        CHECK(lines[1].ends_with("constraint"));
        program.stop();
    }

    TEST_CASE_TEMPLATE("an observer sees a batch as one call", Service, asio_service,
                       blocking_service) {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "bad"});
        journal calls;
        journal results;
        auto options = rows.program_options();
        options.observer.on_handler = [&](const observed_handler& call) {
            return [&results, size = call.deliveries.size()](const std::exception_ptr& thrown) {
                results.add(std::to_string(size) + (thrown ? " threw" : " returned"));
            };
        };
        Service program{options, {.on_throw = on_throw::reject}};
        program.start_batches(rows.queue, {.prefetch_count = 2},
                              {.size_max = 2, .wait_max = endless},
                              refusing_bad_rows<permanent_error>(calls));
        CHECK(results.await(3) == texts{"2 threw", "1 returned", "1 threw"});
        program.stop();
    }

    TEST_CASE_TEMPLATE("run_batches names the option that it cannot follow", Service, asio_service,
                       blocking_service) {
        struct refused_options {
            consumer_options consuming{};
            std::uint16_t size_max = 50;
            std::string_view remedy = "raise that to 50";
        };
        for (const auto& [consuming, size_max, remedy] :
             {refused_options{.size_max = 0, .remedy = "size_max is 0"},
              refused_options{.consuming = {.exclusive = true}},
              refused_options{.consuming = {.on_close = on_close::keep_order}}}) {
            watched_queue rows{{}};
            journal calls;
            Service program{rows.program_options(), {}};
            program.start_batches(rows.queue, consuming, {.size_max = size_max}, recording(calls));
            try {
                program.await_end();
                FAIL("it has run");
            } catch (const error& refusal) {
                const bool has_remedy =
                    std::string{refusal.what()}.find(remedy) != std::string::npos;
                CHECK_MESSAGE(has_remedy, refusal.what());
            }
        }
    }

    TEST_CASE("a batch does not wait for deliveries that the prefetch does not allow") {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "1", "2"});
        const blocking::client client{rows.program_options()};
        const auto source = client.open_consumer(rows.queue, {.prefetch_count = 3});
        const auto unsettled = take(source);
        journal calls;
        source.run_batches(
            [&](std::span<const delivery> batch) {
                recording(calls)(batch);
                client.request_stop();
            },
            {.size_max = 3, .wait_max = endless});
        CHECK(calls.await(1) == texts{"1 2"});
    }

    TEST_CASE("a close between two batches costs the second one no attempt <asio>") {
        watched_queue rows;
        if (!rows.broker.is_at_least_4_3())
            return;
        rows.fill(rows.queue, {"0", "1", "2", "3"});
        client_thread thread;
        const auto owner =
            take(client::open(thread.executor(), rows.program_options(), use_future));
        const auto source = take(owner.open_consumer(
            rows.queue, {.prefetch_count = 4, .on_close = on_close::keep_attempts}, use_future));
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (take(owner.read_counters(use_future)).delivered < 4)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        std::size_t seen_count = 0;
        const auto handler = [&](std::span<const delivery> batch) -> asio::awaitable<void> {
            seen_count += batch.size();
            asio::steady_timer work{source.get_executor(), 30ms}; // after so long, `run` yields
            co_await work.async_wait(asio::use_awaitable);
            asio::post(source.get_executor(), [source] { source.close([](std::error_code) {}); });
        };
        take(source.run_batches(handler, {.size_max = 2}, {}, use_future));
        take(owner.close(use_future));
        rows.await_count(rows.queue, 2);
        const auto rest = rows.client.request(spec::basic::get{rows.queue});
        CHECK(seen_count == 2);
        CHECK(rest.message.delivery_count() == 0);
    }

    TEST_CASE("a stop after a failed batch keeps the order of those behind it <blocking>") {
        watched_queue rows;
        rows.fill(rows.queue, {"0", "1", "2", "3", "4", "5"});
        const blocking::client client{rows.program_options()};
        const auto source = client.open_consumer(
            rows.queue, {.prefetch_count = 6, .on_close = on_close::keep_order});
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (client.read_counters().delivered < 6)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        source.run_batches(
            [&](std::span<const delivery>) {
                client.request_stop();
                throw std::runtime_error{"the database is down"};
            },
            {.size_max = 2, .wait_max = endless});
        source.close();
        CHECK(rows.take_all(rows.queue, 6) == texts{"0", "1", "2", "3", "4", "5"});
    }
}

} // namespace
} // namespace taskwire::test

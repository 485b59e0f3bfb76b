// The rule that a worker takes a task only when it has room for it, and its exceptions.
#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {
namespace {

scheduler_options with_two_queues(std::size_t slot_count, std::size_t batch_size = 1) {
    scheduler_options options = with_slots(slot_count, batch_size);
    options.weights = {1, 1};
    options.polling.federation = 1h;
    return options;
}

/// Answers all polls and fetches as queues with a long backlog would. Returns how many tasks the
/// worker has taken.
std::size_t take_from_backlog(fixture& worker) {
    std::size_t task_count = 0;
    for (; !worker.has_no<action::poll>() || !worker.has_no<action::fetch>(); worker.read()) {
        for (const action::poll& poll : worker.all<action::poll>())
            worker.tasks.on_polled(poll.queue, queue_counts{999}, worker.now);
        for (const action::fetch& fetch : worker.all<action::fetch>()) {
            for (std::size_t left = fetch.count; left > 0; --left, ++task_count)
                worker.tasks.on_delivery({fetch.queue}, {}, worker.now);
            worker.tasks.on_fetched(fetch, 999, worker.now);
        }
        REQUIRE(task_count < 999);
    }
    return task_count;
}

/// Lets a worker find both queues empty until it probes the first one.
action::fetch await_probe(fixture& worker) {
    worker.answer_polls({0, 0}).after(30s);
    worker.tasks.on_polled(0, queue_counts{}, worker.now);
    worker.tasks.on_polled(1, queue_counts{.consumers = 1}, worker.now);
    const auto probe = worker.read().one<action::fetch>();
    REQUIRE(probe.is_probe);
    return probe;
}

TEST_SUITE("room") {
    TEST_CASE("a worker fetches exactly the tasks that its free slots can run") {
        for (const std::size_t slot_count : {1U, 2U, 5U}) {
            for (const std::size_t batch_size : {1U, 3U, 20U}) {
                CAPTURE(slot_count);
                CAPTURE(batch_size);
                fixture worker(with_two_queues(slot_count, batch_size));
                CHECK(take_from_backlog(worker) == slot_count * batch_size);
                CHECK(worker.tasks.busy_count() == slot_count);
                CHECK(take_from_backlog(worker.after(1min)) == 0);
                CHECK(take_from_backlog(worker.end(worker.slots.begin()->first)) == batch_size);
            }
        }
    }

    TEST_CASE("a worker with a prefetch fetches that many tasks") {
        fixture worker({.slot_count = 2, .prefetch = 7, .weights = {1, 1}, .always_polls = true});
        CHECK(take_from_backlog(worker) == 7);
    }

    TEST_CASE("a fetch or a probe that is in flight reserves a slot") {
        fixture worker(with_two_queues(1));
        SUBCASE("a fetch") {
            worker.answer_polls({9, 0}).one<action::fetch>();
        }
        SUBCASE("a probe") {
            await_probe(worker);
        }
        CHECK(worker.after(999ms).answer_polls({0, 9}).has_no<action::fetch>());
    }

    TEST_CASE("a delayed task reserves a slot while it waits in the worker") {
        fixture worker(with_two_queues(1));
        const auto fetch = worker.answer_polls({1, 0}).one<action::fetch>();
        const auto task = worker.deliver({0}, {.delay = {800ms}});
        worker.tasks.on_fetched(fetch, 0, worker.now);
        CHECK(take_from_backlog(worker.after(500ms)) == 0);
        CHECK(worker.after(300ms).one<action::run>().task == task);
    }

    TEST_CASE("consumers get no more credit than the rate or --max-tasks allows") {
        scheduler_options options = with_slots(5);
        SUBCASE("--rate") {
            options.rate = {1min, 2};
        }
        SUBCASE("--max-tasks") {
            options.task_count_max = 2;
        }
        CHECK(fixture(options).all<action::subscribe>().size() == 2);
    }

    TEST_CASE("under a rate a task is fetched only shortly before it may start") {
        scheduler_options options = with_two_queues(5);
        options.rate = {1min, 2};
        fixture worker(options);
        CHECK(take_from_backlog(worker) == 2);
        CHECK(take_from_backlog(worker.after(59'899ms)) == 0);
        CHECK(take_from_backlog(worker.after(1ms)) == 1);
        CHECK(worker.after(100ms).all<action::run>().size() == 1);
    }

    TEST_CASE("a task that was taken for a slot starts at once") {
        fixture consuming(with_slots(2));
        const auto delivered = consuming.deliver("a");
        CHECK(consuming.one<action::run>().task == delivered);
        fixture polling(with_two_queues(2));
        polling.answer_polls({1, 1}); // the other queue's fetch stays in flight
        const auto fetched = polling.deliver(origin{.queue = 1}, task_facts{});
        CHECK(polling.one<action::run>().task == fetched);
    }

    TEST_CASE("a partial batch does not start while a probe may bring another of its tasks") {
        scheduler_options options = with_two_queues(2, 3);
        SUBCASE("with more tasks to come") {}
        SUBCASE("as the last one of --max-tasks") {
            options.task_count_max = 1;
        }
        fixture worker(options);
        const auto probe = await_probe(worker);
        const auto first = worker.deliver(origin{.queue = 0}, task_facts{});
        CHECK(worker.has_no<action::run>());
        worker.tasks.on_fetched(probe, 0, worker.now);
        CHECK(worker.read().one<action::run>().task == first);
    }

    TEST_CASE("a single active consumer beside other queues gets only its share of the prefetch") {
        const fixture worker(
            {.slot_count = 100, .prefetch = 100, .has_buffer_slots = true, .weights = {1, 3}},
            {single_active, {}});
        const auto consumers = worker.all<action::subscribe>();
        REQUIRE(consumers.size() == 2);
        CHECK(consumers[0].prefetch == 25);
        CHECK(consumers[1].prefetch == 75);
    }
}

TEST_SUITE("exceptions to the room") {
    TEST_CASE("a pinned consumer brings one task without a slot, which waits for the next one") {
        fixture worker(with_two_queues(1), {{}, {.expires = true}});
        worker.answer_polls({0, 0}).after(250ms);
        const auto running = worker.answer_polls({1, 0}).answer_fetch("a", 0);
        const auto waiting = worker.deliver("b", 1);
        CHECK(worker.actions.empty());
        worker.after(1s).end(running).answer_polls({0, 0});
        CHECK(worker.one<action::run>().task == waiting);
    }

    TEST_CASE("a queue that is created again gets its whole share beside its old tasks") {
        fixture worker({.slot_count = 2, .prefetch = 8, .weights = {1, 1}});
        worker.deliver("a", 0);
        worker.tasks.on_queue_deleted(0, worker.now);
        worker.unsubscribe(0).tasks.open_queue(0, {}, worker.now);
        CHECK(worker.read().one<action::subscribe>().prefetch == 4);
        CHECK(worker.tasks.busy_count() == 1);
    }

    TEST_CASE("a fetch loses its slot, and its task then comes before any new one") {
        fixture worker(with_two_queues(1));
        const auto fetch = worker.answer_polls({1, 0}).one<action::fetch>();
        SUBCASE("if it is not answered for a second") {
            worker.after(1s);
        }
        SUBCASE("if its queue is paused") {
            worker.tasks.set_paused(0, true, worker.now);
            worker.read().after(100ms);
        }
        const auto running = worker.answer_polls({0, 9}).answer_fetch("b", 8);
        worker.tasks.set_paused(0, false, worker.now);
        const auto late = worker.deliver(origin{.queue = 0}, task_facts{});
        worker.tasks.on_fetched(fetch, 0, worker.now);
        CHECK(worker.read().has_no<action::run>());
        CHECK(worker.end(running).one<action::run>().task == late);
        CHECK(take_from_backlog(worker) == 0);
    }

    TEST_CASE("a task that waits for its breaker leaves the slot to other queues") {
        scheduler_options options = with_two_queues(1);
        options.breaker_threshold = 1;
        fixture worker(options, {single_active, {}});
        const auto failing = worker.answer_polls({0, 0}).deliver("a", 0);
        worker.end(failing, run_status::failed).publish(failing).deliver("b", 0);
        CHECK(worker.has_no<action::run>());
        CHECK(worker.after(250ms).answer_polls({0, 9}).one<action::fetch>().queue == 1);
    }

    TEST_CASE("tasks that have to leave their batch run before the worker takes new ones") {
        fixture worker(with_two_queues(1, 3));
        worker.answer_polls({3, 0});
        SUBCASE("because the batch has failed") {
            const auto first = worker.answer_fetch("a", 2);
            worker.answer_fetch("b", 1);
            worker.answer_fetch("c", 0);
            worker.end(first, run_status::failed);
        }
        SUBCASE("because one of them fits no batch") {
            const auto first = worker.answer_fetch("a", 2);
            worker.answer_fetch("b", 1, true);
            worker.answer_fetch("c", 0, true);
            worker.end(first);
        }
        while (worker.tasks.held_tasks().size() > 1) {
            const auto run = worker.one<action::run>();
            CHECK(run.batch.empty());
            CHECK(take_from_backlog(worker.after(2s)) == 0);
            worker.end(run.task);
        }
        CHECK(take_from_backlog(worker.end(worker.one<action::run>().task)) == 3);
    }

    TEST_CASE("a task that crosses a cancel waits, and its consumer gets no credit meanwhile") {
        fixture worker({.rate = {1min}});
        worker.end(worker.deliver("a")).one<action::cancel>();
        const auto crossed = worker.deliver("b");
        CHECK(worker.unsubscribe().after(59'999ms).actions.empty());
        CHECK(worker.after(1ms).one<action::run>().task == crossed);
    }

    TEST_CASE("a task that comes on the credit of a lost delivery waits for the slot") {
        fixture worker;
        const auto running = worker.deliver("a");
        worker.tasks.on_channel_lost({0, 0}, channel_loss::timed_out, worker.now);
        const auto waiting = worker.deliver("b");
        CHECK(worker.has_no<action::run>());
        CHECK(worker.end(running, run_status::failed).one<action::run>().task == waiting);
    }
}

} // namespace
} // namespace taskwire::tools::scheduling

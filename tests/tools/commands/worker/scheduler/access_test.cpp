#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

namespace {

/// Answers the worker's polls: each queue is empty, and has a consumer of another worker.
fixture& poll_empty_queues(fixture& worker) {
    for (const action::poll& each : worker.all<action::poll>())
        worker.tasks.on_polled(each.queue, queue_counts{.consumers = 1}, worker.now);
    return worker.read();
}

std::vector<std::size_t> prefetches_of(const scheduler_options& options) {
    std::vector<std::size_t> result;
    for (const action::subscribe& each : fixture(options).all<action::subscribe>())
        result.push_back(each.prefetch);
    return result;
}

} // namespace

TEST_CASE("many slots share as many consumers as fit a connection's default channels") {
    for (const std::size_t slot_count : {200U, 201U, 300U, 399U, 1'000U}) {
        const std::vector<std::size_t> prefetches = prefetches_of(with_slots(slot_count));
        CHECK(prefetches.size() == 200);
        CHECK(std::ranges::fold_left(prefetches, std::size_t{0}, std::plus{}) == slot_count);
    }
}

TEST_SUITE("consumers of several queues") {
    TEST_CASE("divide the prefetch by weight, unless only a fetch gives the right task") {
        scheduler_options options{.slot_count = 2, .prefetch = 64, .weights = {3, 1}};
        CHECK(prefetches_of(options) == std::vector<std::size_t>{48, 16});
        SUBCASE("--strict") {
            options.is_strict = true;
        }
        SUBCASE("--poll") {
            options.always_polls = true;
        }
        SUBCASE("--rate") {
            options.rate.interval = 1ms;
        }
        SUBCASE("--max-tasks") {
            options.task_count_max = 1'000;
        }
        SUBCASE("a share cannot fill the slots") {
            options.prefetch = 4;
        }
        CHECK(prefetches_of(options).empty());
    }

    TEST_CASE("leave a polled queue only its own share of the prefetch") {
        fixture worker({.slot_count = 2, .prefetch = 64, .weights = {3, 1}},
                       {{}, {.is_complete = false}});
        CHECK(worker.answer_polls({0, 999}).one<action::fetch>().count == 16);
    }

    TEST_CASE("fetch a task, if they can extend its timeout") {
        for (const bool can_extend : {false, true}) {
            fixture worker({.weights = {1, 1}}, {{.is_quorum = true}, {}});
            worker.tasks.on_connected({.is_extendable = can_extend}, worker.now);
            CHECK(worker.answer_polls({1, 0}).one<action::fetch>().uses_consumer == can_extend);
        }
    }
}

TEST_SUITE("a worker with one queue and --poll") {
    TEST_CASE("leaves all tasks in the broker until a batch is full") {
        fixture worker({.batch_size = 3, .prefetch = 3, .batch_wait = 10min, .always_polls = true});
        CHECK(worker.has_no<action::subscribe>());
        CHECK(worker.answer_polls({2}).has_no<action::fetch>());
        CHECK(worker.after(1s).answer_polls({3}).one<action::fetch>().count == 1);
    }

    TEST_CASE("uses no consumer to extend the timeout of a task") {
        fixture worker({.always_polls = true}, {{.is_quorum = true}});
        worker.tasks.on_connected({.is_extendable = true}, worker.now);
        CHECK_FALSE(worker.answer_polls({1}).one<action::fetch>().uses_consumer);
    }
}

TEST_SUITE("a queue that may be federated") {
    TEST_CASE("gets a consumer for each spare slot, every ten seconds") {
        fixture worker({.weights = {1, 1}});
        for (const auto pause : {2s, 8s, 10s}) {
            CHECK(poll_empty_queues(poll_empty_queues(worker).after(pause - 1s)).actions.empty());
            poll_empty_queues(worker.after(1s));
            for (const std::size_t queue : {0U, 1U}) {
                const auto fetch = worker.one<action::fetch>();
                CHECK((fetch.queue == queue && fetch.uses_consumer && fetch.count == 1));
                worker.tasks.on_fetched(fetch, std::nullopt, worker.now);
                worker.read();
            }
        }
    }

    TEST_CASE("gets the next one soon, as long as they bring tasks") {
        fixture worker({.weights = {1, 1}}, {{}, {.is_auto_delete = true}});
        worker.end(
            poll_empty_queues(poll_empty_queues(worker).after(2s)).answer_fetch("pulled", 0));
        const auto next =
            poll_empty_queues(worker.after(poller::upstream_time)).one<action::fetch>();
        worker.tasks.on_fetched(next, std::nullopt, worker.now);
        CHECK(poll_empty_queues(worker.after(4s)).actions.empty());
    }

    TEST_CASE("gets it only once it has shown a leader") {
        for (const bool has_leader : {false, true}) {
            fixture worker({.weights = {1, 1}}, {{}, {.is_auto_delete = true}});
            const auto probe =
                worker.answer_polls({0, 0}).after(2s).answer_polls({0, 0}).one<action::fetch>();
            CHECK(probe.is_probe);
            worker.tasks.on_fetched(probe, has_leader ? std::optional(0U) : std::nullopt,
                                    worker.now);
            CHECK(worker.read().has_no<action::fetch>() == !has_leader);
        }
    }

    TEST_CASE("gets none") {
        scheduler_options options{.weights = {1, 1}};
        queue_traits traits;
        SUBCASE("if one redelivery would fail a task") {
            options.retries.lost_run_count_max = 1;
        }
        SUBCASE("with --poll") {
            options.always_polls = true;
        }
        SUBCASE("if it is auto-delete") {
            traits.is_auto_delete = true;
        }
        SUBCASE("if its traits are unknown") {
            traits.is_complete = false;
        }
        fixture worker(options, {traits, traits});
        CHECK(poll_empty_queues(poll_empty_queues(worker).after(1min)).actions.empty());
    }
}

TEST_CASE("a worker that drains fetches its own task again after a reconnect") {
    fixture worker({.task_count_max = 1});
    const auto task = worker.deliver("a");
    worker.tasks.on_disconnected(worker.now);
    worker.unsubscribe().tasks.on_connected({}, worker.now);
    const auto again = worker.after(200ms).answer_polls({5}).answer_fetch("a", 4, true);
    CHECK(worker.emits(event_kind::runs_already));
    CHECK(worker.after(1min).actions.empty());
    CHECK(worker.end(task).one<action::settle>().delivery == again);
}

} // namespace taskwire::tools::scheduling

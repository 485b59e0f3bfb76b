// The rule that --strict gives a free slot to the first queue that has a task, and its exceptions.
#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {
namespace {

scheduler_options with_strict_order(std::size_t slot_count, std::size_t batch_size = 1) {
    scheduler_options options = with_slots(slot_count, batch_size);
    options.weights = {1, 1};
    options.is_strict = true;
    options.polling.federation = 1h;
    return options;
}

TEST_SUITE("--strict") {
    TEST_CASE("gives all slots to the higher queue while that has tasks") {
        fixture worker(with_strict_order(3));
        worker.answer_polls({2, 9});
        for (const std::uint32_t left : {1U, 0U}) {
            CHECK(worker.one<action::fetch>().queue == 0);
            worker.answer_fetch("high", left);
        }
        CHECK(worker.one<action::fetch>().queue == 1);
    }

    TEST_CASE("trusts no count that is older than 200 ms, as after a suspension") {
        fixture worker(with_strict_order(2));
        worker.answer_polls({0, 9}).now += 200ms;
        worker.answer_fetch("low", 8);
        CHECK(worker.has_no<action::fetch>());
        CHECK(worker.answer_polls({1, 8}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("trusts no count from before a reconnect") {
        fixture worker(with_strict_order(1));
        worker.tasks.on_disconnected(worker.now);
        worker.tasks.on_polled(0, std::nullopt, worker.now);
        worker.tasks.on_polled(1, queue_counts{9}, worker.now);
        CHECK(worker.read().actions.empty());
        worker.tasks.on_connected({}, worker.now);
        CHECK(worker.read().has_no<action::fetch>());
        CHECK(worker.answer_polls({1, 9}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("polls the higher queue again after a fetch whose answer has no count") {
        fixture worker(with_strict_order(2), {{.is_quorum = true}, {}});
        worker.tasks.on_connected({.is_extendable = true}, worker.now);
        const auto fetch = worker.answer_polls({1, 9}).one<action::fetch>();
        REQUIRE(fetch.uses_consumer);
        worker.deliver(origin{.queue = 0}, task_facts{});
        worker.tasks.on_fetched(fetch, std::nullopt, worker.now);
        CHECK(worker.read().has_no<action::fetch>());
        CHECK(worker.answer_polls({1, 9}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("does not take the poll of a lower queue for a fresh count of the higher one") {
        fixture worker(with_strict_order(2), {{}, {.is_quorum = true}});
        worker.tasks.on_connected({.is_extendable = true}, worker.now);
        const auto fetch = worker.answer_polls({0, 1}).one<action::fetch>();
        worker.now += 2ms;
        worker.deliver(origin{.queue = 1}, task_facts{});
        worker.tasks.on_fetched(fetch, std::nullopt, worker.now);
        REQUIRE(worker.read().one<action::poll>().queue == 1);
        worker.now += 200ms;
        CHECK(worker.answer_polls({1, 9}).has_no<action::fetch>());
        CHECK(worker.answer_polls({1, 9}).one<action::fetch>().queue == 0);
    }

    TEST_CASE("lets no fetch overtake the probe of a higher queue that has a task") {
        fixture worker(with_strict_order(2, 3));
        worker.answer_polls({0, 0}).after(30s);
        worker.tasks.on_polled(0, queue_counts{}, worker.now);
        worker.tasks.on_polled(1, queue_counts{.consumers = 1}, worker.now);
        REQUIRE(worker.read().one<action::fetch>().is_probe);
        CHECK(worker.after(300ms).answer_polls({1, 9}).has_no<action::fetch>());
    }

    TEST_CASE("leaves the last task of --max-tasks to a higher one that waits in the worker") {
        scheduler_options options = with_strict_order(2);
        options.task_count_max = 1;
        fixture worker(options, {single_active, {}});
        const auto polls = worker.actions;
        const auto high = worker.deliver("high", 0);
        worker.actions = polls;
        CHECK(worker.answer_polls({0, 9}).has_no<action::fetch>());
        CHECK(worker.one<action::run>().task == high);
    }

    TEST_CASE("passes over a higher queue that is paused or closed, until it is back") {
        for (const bool is_paused : {true, false}) {
            fixture worker(with_strict_order(1));
            is_paused ? worker.tasks.set_paused(0, true, worker.now)
                      : worker.tasks.close_queue(0, worker.now);
            CHECK(worker.answer_polls({9, 9}).one<action::fetch>().queue == 1);
            const auto low = worker.answer_fetch("low", 8);
            is_paused ? worker.tasks.set_paused(0, false, worker.now)
                      : worker.tasks.open_queue(0, {}, worker.now);
            worker.after(1s).end(low);
            CHECK(worker.answer_polls({9, 8}).one<action::fetch>().queue == 0);
        }
    }

    TEST_CASE("does not wait for a higher queue whose last poll took over 200 ms") {
        for (const auto answer_time : {200ms, 201ms}) {
            fixture worker(with_strict_order(1));
            worker.tasks.on_polled(1, queue_counts{9}, worker.now);
            worker.now += answer_time;
            worker.tasks.on_polled(0, queue_counts{}, worker.now);
            const auto low = worker.read().answer_fetch("low", 8);
            worker.after(1s).end(low).tasks.on_polled(1, queue_counts{8}, worker.now);
            CHECK(worker.read().has_no<action::fetch>() == (answer_time == 200ms));
        }
    }
}

} // namespace
} // namespace taskwire::tools::scheduling

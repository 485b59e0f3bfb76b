#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

namespace {

/// Lets a worker with two queues find them empty until it has subscribed.
void become_idle(fixture& at) {
    REQUIRE(
        at.answer_polls({0, 0}).after(1'900ms).answer_polls({0, 0}).has_no<action::subscribe>());
    at.tasks.on_deadline(at.now += 100ms);
    REQUIRE(at.after(0ms).all<action::subscribe>().size() == 2);
    at.answer_polls({0, 0});
}

std::vector<std::size_t> prefetches_of(const scheduler_options& options) {
    std::vector<std::size_t> result;
    for (const action::subscribe& each : fixture(options).all<action::subscribe>())
        result.push_back(each.prefetch);
    return result;
}

} // namespace

TEST_SUITE("consumers of several queues") {
    TEST_CASE("divide the prefetch by weight, unless only a fetch gives the right task") {
        scheduler_options options{.slot_count = 2, .prefetch = 64, .weights = {3, 1}};
        CHECK(prefetches_of(options) == std::vector<std::size_t>{48, 16});
        SUBCASE("--strict") {
            options.is_strict = true;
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

    TEST_CASE("replace the polls of an idle worker, and outlast a short task") {
        fixture at({.weights = {1, 1}});
        at.end(at.answer_polls({1, 0}).answer_fetch("short", 0)).after(poller::idle_pause_min);
        become_idle(at);
        CHECK(at.after(1h).actions.empty());
        const auto task = at.deliver("a", 1);
        CHECK(at.answer_polls({0, 0}).one<action::run>().task == task);
        CHECK(at.has_no<action::fetch>());
        CHECK(at.after(99ms).has_no<action::cancel>());
        CHECK(at.end(task).has_no<action::cancel>());
        CHECK(at.after(1h).actions.empty());
    }

    TEST_CASE("are not used if one redelivery would fail a task") {
        scheduler_options options{.weights = {1, 1}};
        options.retries.lost_run_count_max = 1;
        CHECK(fixture(options).answer_polls({0, 0}).after(3s).has_no<action::subscribe>());
    }

    TEST_CASE("are cancelled at once when the last slot gets a task that may run long") {
        fixture at({.weights = {1, 1}});
        become_idle(at);
        at.deliver("a", 1);
        const auto cancel = at.answer_polls({0, 0}).one<action::cancel>();
        CHECK(cancel.consumer == 0);
        CHECK(cancel.awaits_quiet);
    }

    TEST_CASE("hold a task without a slot only while that keeps its place") {
        fixture at({.weights = {1, 1}, .is_strict = true}, {{}, {.is_quorum = true}});
        become_idle(at);
        at.deliver("running", 0);
        at.answer_polls({0, 0});
        const auto task = at.deliver("waiting", 1);
        at.answer_polls({0, 5}).unsubscribe(1);
        CHECK(at.after(250ms).answer_polls({0, 5}).actions.empty());
        CHECK(at.after(250ms).answer_polls({0, 5}).actions.empty());
        SUBCASE("other workers take the tasks behind it") {
            CHECK(at.after(250ms).answer_polls({0, 4}).one<action::settle>().requeues);
        }
        SUBCASE("its queue is empty") {
            CHECK(at.after(250ms).answer_polls({0, 0}).one<action::publish>().task == task);
        }
    }

    TEST_CASE("fetch a task that may run long, if they can extend its timeout") {
        for (const bool can_extend : {false, true}) {
            fixture at({.weights = {1, 1}}, {{.is_quorum = true}, {}});
            at.tasks.on_connected(can_extend, at.now);
            CHECK(at.answer_polls({1, 0}).one<action::fetch>().uses_consumer == can_extend);
        }
    }
}

TEST_CASE("short batches come from a consumer while there is a backlog") {
    fixture at(with_slots(1, 2));
    const auto first = at.deliver("a");
    at.answer_polls({100}).answer_fetch("b", 99);
    SUBCASE("after a short batch") {
        CHECK(at.end(first).is_before<action::cancel, action::settle>());
        const auto second = at.answer_fetch("c", 98);
        at.answer_fetch("d", 97);
        at.answer_polls({97}).unsubscribe();
        CHECK(at.end(second).one<action::subscribe>().prefetch == 2);
        CHECK(at.after(consumer_policy::backlog_lifetime).one<action::cancel>().awaits_quiet);
    }
    SUBCASE("not after a long one") {
        CHECK(at.after(consumer_policy::short_run).end(first).has_no<action::cancel>());
    }
}

} // namespace taskwire::tools::scheduling

// The rule that no slot stays idle while a queue has a ready task, and its exceptions.
#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {
namespace {

/// With the default --max-crashes, a task that has crashed twice has to run alone.
delivery_number deliver_crashed(fixture& worker, std::uint64_t crash_count,
                                std::size_t consumer = 0) {
    return worker.deliver({0, consumer}, {.marks = {.noted = crash_count}, .is_again = true});
}

TEST_SUITE("idle slots") {
    TEST_CASE("a spare slot beside a long task finds a new task within 250 ms") {
        fixture worker(
            {.slot_count = 2, .prefetch = 2, .weights = {1, 1}, .polling = {.federation = 1h}});
        worker.answer_polls({1, 0}).answer_fetch("long", 0);
        for (int round = 0; round < 20; ++round) {
            REQUIRE(worker.after(250ms).all<action::poll>().size() == 2);
            worker.answer_polls({0, 0});
        }
        CHECK(worker.after(250ms).answer_polls({0, 1}).one<action::fetch>().queue == 1);
    }

    TEST_CASE("a consumer that has no other task to wait for starts again at the resume") {
        fixture worker(with_slots(2));
        worker.deliver("long");
        worker.tasks.set_paused(0, true, worker.now);
        worker.unsubscribe(1).tasks.set_paused(0, false, worker.now);
        CHECK(worker.read().one<action::subscribe>().consumer == 1);
    }

    TEST_CASE("a worker without a connection asks for nothing, and polls at the reconnect") {
        fixture worker({.weights = {1, 1}});
        worker.answer_polls({0, 0}).tasks.on_disconnected(worker.now);
        CHECK(worker.after(1min).actions.empty());
        worker.tasks.on_connected({}, worker.now);
        CHECK(worker.read().all<action::poll>().size() == 2);
    }

    TEST_CASE("the other slots stay idle for a task with one crash left, and for the next task") {
        fixture worker(with_slots(2));
        const auto suspect = deliver_crashed(worker, 2);
        CHECK(worker.unsubscribe(1).one<action::run>().task == suspect);
        CHECK(worker.after(1min).actions.empty());
        CHECK(worker.end(suspect).has_no<action::subscribe>()); // its own consumer is enough
        worker.deliver("ordinary");
        CHECK(worker.one<action::subscribe>().consumer == 1);
    }

    TEST_CASE("a prefetched task that may have crashed waits until another is handed back") {
        fixture worker({.slot_count = 1, .prefetch = 8, .weights = {1, 1}});
        const auto running = worker.deliver("a", 0);
        const auto returned = worker.deliver("b", 1);
        const auto crashed = deliver_crashed(worker, 1);
        worker.tasks.set_paused(1, true, worker.now);
        CHECK(worker.unsubscribe(1).one<action::publish>().task == returned);
        worker.end(running).tasks.on_ack_received(running, true, worker.now);
        CHECK(worker.read().has_no<action::run>());
        worker.publish(returned).after(1ms).tasks.on_ack_received(returned, true, worker.now);
        CHECK(worker.read().one<action::run>().task == crashed);
    }
}

} // namespace
} // namespace taskwire::tools::scheduling

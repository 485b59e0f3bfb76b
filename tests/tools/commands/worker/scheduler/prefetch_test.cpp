#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

TEST_CASE("prefetched tasks wait for a slot, and the next starts without a delivery") {
    fixture worker({.prefetch = 4});
    CHECK(worker.one<action::subscribe>().prefetch == 4);
    const auto first = worker.deliver("a");
    const auto second = worker.deliver("b");
    CHECK(worker.has_no<action::run>());
    CHECK(worker.end(first).one<action::run>().task == second);
    CHECK(worker.has_no<action::cancel>());
}

TEST_CASE("acknowledgements are gathered for a millisecond, or for half of the waiting tasks") {
    fixture worker({.prefetch = 5});
    for (const char* id : {"a", "b", "c", "d", "e"})
        worker.deliver(id);
    CHECK(worker.end(1).has_no<action::settle>());
    CHECK(worker.end(2).all<action::settle>().size() == 2);
    CHECK(worker.end(3).has_no<action::settle>());
    CHECK(worker.after(1ms).one<action::settle>().delivery == 3);
}

TEST_CASE("a stop gives a prefetching consumer nothing that could cross its cancel") {
    fixture worker({.prefetch = 4});
    const auto running = worker.deliver("a");
    const auto waiting = worker.deliver("b");
    worker.tasks.stop(worker.now);
    CHECK(worker.read().one<action::cancel>().awaits_quiet);
    CHECK(worker.has_no<action::publish>());
    CHECK(worker.end(running).has_no<action::settle>());
    SUBCASE("until it is cancelled") {
        worker.unsubscribe();
    }
    SUBCASE("or the broker has been silent for too long") {
        worker.after(2s);
    }
    CHECK(worker.one<action::settle>().delivery == running);
    CHECK(worker.one<action::publish>().task == waiting);
    CHECK_FALSE(worker.message().ran_for);
}

TEST_CASE("a task that may have crashed starts only when the broker has the earlier acks") {
    fixture worker({.prefetch = 4});
    const auto first = worker.deliver("a");
    const auto second = worker.deliver(origin{0, 0}, task_facts{.marks = {.noted = 1}});
    CHECK(worker.end(first).one<action::settle>().reports_received);
    CHECK(worker.has_no<action::run>());
    worker.tasks.on_ack_received(first, true, worker.now);
    CHECK(worker.read().one<action::run>().task == second);
}

TEST_CASE("a single active consumer takes no task ahead") {
    CHECK(fixture({.prefetch = 4}, {single_active}).one<action::subscribe>().prefetch == 1);
}

TEST_CASE("a prefetching worker is stuck when its slots are, although it has room") {
    fixture worker({.prefetch = 4});
    CHECK(worker.end(worker.deliver("a"), run_status::start_again).tasks.is_stuck());
}

} // namespace taskwire::tools::scheduling

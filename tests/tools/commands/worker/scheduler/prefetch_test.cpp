#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

TEST_CASE("prefetched tasks wait for a slot, and the next starts without a delivery") {
    fixture with({.prefetch = 4});
    CHECK(with.one<action::subscribe>().prefetch == 4);
    const auto first = with.deliver("a");
    const auto second = with.deliver("b");
    CHECK(with.has_no<action::run>());
    CHECK(with.end(first).one<action::run>().task == second);
    CHECK(with.has_no<action::cancel>());
}

TEST_CASE("acknowledgements are gathered for a millisecond, or for half of the waiting tasks") {
    fixture with({.prefetch = 5});
    for (const char* id : {"a", "b", "c", "d", "e"})
        with.deliver(id);
    CHECK(with.end(1).has_no<action::settle>());
    CHECK(with.end(2).all<action::settle>().size() == 2);
    CHECK(with.end(3).has_no<action::settle>());
    CHECK(with.after(1ms).one<action::settle>().delivery == 3);
}

TEST_CASE("a stop gives a prefetching consumer nothing that could cross its cancel") {
    fixture with({.prefetch = 4});
    const auto running = with.deliver("a");
    const auto waiting = with.deliver("b");
    with.tasks.stop(with.now);
    CHECK(with.read().one<action::cancel>().awaits_quiet);
    CHECK(with.has_no<action::publish>());
    CHECK(with.end(running).has_no<action::settle>());
    SUBCASE("until it is cancelled") {
        with.unsubscribe();
    }
    SUBCASE("or the broker has been silent for too long") {
        with.after(2s);
    }
    CHECK(with.one<action::settle>().delivery == running);
    CHECK(with.one<action::publish>().task == waiting);
    CHECK_FALSE(with.message().ran_for);
}

TEST_CASE("a task that may have crashed starts only when the broker has the earlier acks") {
    fixture with({.prefetch = 4});
    const auto first = with.deliver("a");
    const auto second = with.deliver(origin{0, 0}, task_facts{.marks = {.noted = 1}});
    CHECK(with.end(first).one<action::settle>().reports_received);
    CHECK(with.has_no<action::run>());
    with.tasks.on_ack_received(first, true, with.now);
    CHECK(with.read().one<action::run>().task == second);
}

TEST_CASE("a single active consumer takes no task ahead") {
    CHECK(fixture({.prefetch = 4}, {single_active}).one<action::subscribe>().prefetch == 1);
}

TEST_CASE("a prefetching worker is stuck when its slots are, although it has room") {
    fixture with({.prefetch = 4});
    CHECK(with.end(with.deliver("a"), run_status::start_again).tasks.is_stuck());
}

} // namespace taskwire::tools::scheduling

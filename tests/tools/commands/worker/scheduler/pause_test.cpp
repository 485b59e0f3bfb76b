#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

TEST_CASE("a pause gives a consumer no credit before its cancel is complete") {
    fixture with;
    with.tasks.set_paused(0, true, with.now);
    CHECK(with.read().one<action::cancel>().awaits_quiet);
    const auto task = with.deliver("a");
    CHECK(with.has_no<action::publish>());
    SUBCASE("so it returns only the task that was on its way") {
        CHECK(with.unsubscribe().one<action::publish>().task == task);
    }
    SUBCASE("even if the queue is resumed meanwhile") {
        with.tasks.set_paused(0, false, with.now);
        CHECK(with.read().end(task).has_no<action::settle>());
        CHECK(with.unsubscribe().one<action::settle>().delivery == task);
    }
}

TEST_CASE("no task starts while the pause is unknown, however long that takes") {
    fixture with;
    with.tasks.await_pause_check(0, with.now);
    const auto task = with.deliver("a");
    CHECK(with.has_no<action::run>());
    CHECK(with.after(10min).has_no<action::run>());
    with.tasks.set_paused(0, false, with.now);
    CHECK(with.read().one<action::run>().task == task);
}

TEST_CASE("a pause keeps the consumer of a queue whose traits are unknown") {
    fixture with({}, {{.is_complete = false}});
    with.tasks.set_paused(0, true, with.now);
    CHECK(with.read().has_no<action::cancel>());
}

} // namespace taskwire::tools::scheduling

#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

TEST_CASE("a pause gives a consumer no credit before its cancel is complete") {
    fixture worker;
    worker.tasks.set_paused(0, true, worker.now);
    CHECK(worker.read().one<action::cancel>().awaits_quiet);
    const auto task = worker.deliver("a");
    CHECK(worker.has_no<action::publish>());
    SUBCASE("so it returns only the task that was on its way") {
        CHECK(worker.unsubscribe().one<action::publish>().task == task);
    }
    SUBCASE("even if the queue is resumed meanwhile") {
        worker.tasks.set_paused(0, false, worker.now);
        CHECK(worker.read().end(task).has_no<action::settle>());
        CHECK(worker.unsubscribe().one<action::settle>().delivery == task);
    }
}

TEST_CASE("no task starts while the pause is unknown, however long that takes") {
    fixture worker;
    worker.tasks.await_pause_check(0, worker.now);
    const auto task = worker.deliver("a");
    CHECK(worker.has_no<action::run>());
    CHECK(worker.after(10min).has_no<action::run>());
    worker.tasks.set_paused(0, false, worker.now);
    CHECK(worker.read().one<action::run>().task == task);
}

TEST_CASE("a pause keeps the consumer of a queue whose traits are unknown") {
    fixture worker({}, {{.is_complete = false}});
    worker.tasks.set_paused(0, true, worker.now);
    CHECK(worker.read().has_no<action::cancel>());
}

} // namespace taskwire::tools::scheduling

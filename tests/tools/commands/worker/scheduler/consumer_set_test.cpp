#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

TEST_SUITE("consumers") {
    TEST_CASE("one queue has a consumer for each slot, and is never polled") {
        const fixture worker(with_slots(3));
        CHECK(worker.all<action::subscribe>().size() == 3);
        CHECK(worker.tasks.deadline() == never);
    }

    TEST_CASE("takes no tasks while all fail, and cancels before the broker can send another") {
        fixture worker({.breaker_threshold = 2});
        for (const std::string id : {"a", "b"}) {
            const auto task = worker.deliver(id);
            worker.end(task, run_status::failed).publish(task);
        }
        CHECK(worker.emits(event_kind::breaker_opened));
        CHECK(worker.is_before<action::cancel, action::settle>());
        CHECK_FALSE(worker.one<action::cancel>().awaits_quiet);
        CHECK(worker.unsubscribe().after(999ms).has_no<action::subscribe>());
        CHECK(worker.after(1ms).all<action::subscribe>().size() == 1);
        CHECK(worker.end(worker.deliver("c")).emits(event_kind::breaker_closed));
    }

    TEST_CASE("under a rate a consumer starts shortly before the next task may") {
        fixture worker({.rate = {1min}});
        CHECK(worker.end(worker.deliver("a")).is_before<action::cancel, action::settle>());
        CHECK(worker.unsubscribe().after(59'899ms).has_no<action::subscribe>());
        CHECK(worker.after(1ms).all<action::subscribe>().size() == 1);
    }

    TEST_CASE("a queue that would be deleted without a consumer keeps one") {
        for (const queue_traits traits :
             {queue_traits{.is_auto_delete = true}, {.expires = true}}) {
            fixture worker({.rate = {1min}}, {traits});
            CHECK(worker.end(worker.deliver("a")).has_no<action::cancel>());
            worker.deliver("b");
            CHECK(worker.has_no<action::run>());
            CHECK(worker.after(1min).all<action::run>().size() == 1);
        }
    }

    TEST_CASE("a stop cancels an idle consumer at once, and a busy one after its task") {
        fixture worker(with_slots(2));
        const auto task = worker.deliver("a");
        worker.tasks.stop(worker.now);
        CHECK(worker.read().one<action::cancel>().consumer == 1);
        CHECK(worker.end(task).is_before<action::cancel, action::settle>());
    }

    TEST_CASE("a single active consumer stays through a stop until its partial batch has ended") {
        fixture worker(with_slots(1, 5), {single_active});
        const auto task = worker.deliver("a");
        worker.after(1s).deliver("b");
        worker.tasks.stop(worker.now);
        CHECK(worker.read().has_no<action::cancel>());
        CHECK(worker.has_no<action::publish>()); // its copy would come straight back
        CHECK(worker.end(task).is_before<action::cancel, action::settle>());
        CHECK(worker.message().to == destination::work_queue);
    }

    TEST_CASE("a single active consumer that is full hands tasks back before it is cancelled") {
        fixture worker(with_slots(1, 2), {single_active});
        const auto task = worker.deliver("a");
        const auto waiting = worker.after(1s).deliver("b");
        worker.tasks.stop(worker.now);
        CHECK(worker.end(task).has_no<action::cancel>());
        CHECK(worker.has_no<action::settle>());
        CHECK(worker.publish(waiting).is_before<action::cancel, action::settle>());
        CHECK(worker.all<action::settle>().size() == 2);
    }

    TEST_CASE("a consumer is replaced when its queue turns out to need another prefetch") {
        fixture worker(with_slots(1, 5));
        const auto task = worker.deliver("a");
        worker.answer_polls({0}).after(1s).answer_polls({0});
        worker.tasks.open_queue(0, single_active, worker.now);
        CHECK(worker.end(task).is_before<action::cancel, action::settle>());
        CHECK(worker.unsubscribe().one<action::subscribe>().prefetch == 5);
    }

    TEST_CASE("a delivery beyond the prefetch is requeued") {
        fixture worker;
        worker.deliver("a");
        worker.deliver("b");
        CHECK(worker.one<action::settle>().requeues);
    }
}

TEST_CASE("a cancelled consumer starts again only after its last acknowledgement") {
    fixture worker({.prefetch = 8});
    const auto task = worker.deliver("a");
    worker.tasks.set_paused(0, true, worker.now);
    worker.unsubscribe().tasks.set_paused(0, false, worker.now);
    CHECK(worker.end(task).has_no<action::subscribe>());
    CHECK(worker.after(1ms).one<action::settle>().delivery == task);
    CHECK(worker.after(0ms).one<action::subscribe>().prefetch == 8);
}

} // namespace taskwire::tools::scheduling

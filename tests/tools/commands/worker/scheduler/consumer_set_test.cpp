#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {

TEST_SUITE("consumers") {
    TEST_CASE("one queue has a consumer for each slot, and is never polled") {
        const fixture at(with_slots(3));
        CHECK(at.all<action::subscribe>().size() == 3);
        CHECK(at.tasks.deadline() == never);
    }

    TEST_CASE("takes no tasks while all fail, and cancels before the broker can send another") {
        fixture at({.breaker_threshold = 2});
        for (const std::string id : {"a", "b"}) {
            const auto task = at.deliver(id);
            at.end(task, run_status::failed).publish(task);
        }
        CHECK(at.emits(event_kind::breaker_opened));
        CHECK(at.is_before<action::cancel, action::settle>());
        CHECK_FALSE(at.one<action::cancel>().awaits_quiet);
        CHECK(at.unsubscribe().after(999ms).has_no<action::subscribe>());
        CHECK(at.after(1ms).all<action::subscribe>().size() == 1);
        CHECK(at.end(at.deliver("c")).emits(event_kind::breaker_closed));
    }

    TEST_CASE("under a rate a consumer starts shortly before the next task may") {
        fixture at({.rate = {1min}});
        CHECK(at.end(at.deliver("a")).is_before<action::cancel, action::settle>());
        CHECK(at.unsubscribe().after(59'899ms).has_no<action::subscribe>());
        CHECK(at.after(1ms).all<action::subscribe>().size() == 1);
    }

    TEST_CASE("a queue that would be deleted without a consumer keeps one") {
        for (const queue_traits traits :
             {queue_traits{.is_auto_delete = true}, {.expires = true}}) {
            fixture at({.rate = {1min}}, {traits});
            CHECK(at.end(at.deliver("a")).has_no<action::cancel>());
            at.deliver("b");
            CHECK(at.has_no<action::run>());
            CHECK(at.after(1min).all<action::run>().size() == 1);
        }
    }

    TEST_CASE("a stop cancels an idle consumer at once, and a busy one after its task") {
        fixture at(with_slots(2));
        const auto task = at.deliver("a");
        at.tasks.stop(at.now);
        CHECK(at.read().one<action::cancel>().consumer == 1);
        CHECK(at.end(task).is_before<action::cancel, action::settle>());
    }

    TEST_CASE("a single active consumer stays through a stop until its partial batch has ended") {
        fixture at(with_slots(1, 5), {single_active});
        const auto task = at.deliver("a");
        at.after(1s).deliver("b");
        at.tasks.stop(at.now);
        CHECK(at.read().has_no<action::cancel>());
        CHECK(at.has_no<action::publish>()); // its copy would come straight back
        CHECK(at.end(task).is_before<action::cancel, action::settle>());
        CHECK(at.message().to == destination::work_queue);
    }

    TEST_CASE("a single active consumer that is full hands tasks back before it is cancelled") {
        fixture at(with_slots(1, 2), {single_active});
        const auto task = at.deliver("a");
        const auto waiting = at.after(1s).deliver("b");
        at.tasks.stop(at.now);
        CHECK(at.end(task).has_no<action::cancel>());
        CHECK(at.has_no<action::settle>());
        CHECK(at.publish(waiting).is_before<action::cancel, action::settle>());
        CHECK(at.all<action::settle>().size() == 2);
    }

    TEST_CASE("a consumer is replaced when its queue turns out to need another prefetch") {
        fixture at(with_slots(1, 5));
        const auto task = at.deliver("a");
        at.answer_polls({0}).after(1s).answer_polls({0});
        at.tasks.open_queue(0, single_active, at.now);
        CHECK(at.end(task).is_before<action::cancel, action::settle>());
        CHECK(at.unsubscribe().one<action::subscribe>().prefetch == 5);
    }

    TEST_CASE("a delivery beyond the prefetch is requeued") {
        fixture at;
        at.deliver("a");
        at.deliver("b");
        CHECK(at.one<action::settle>().requeues);
    }
}

TEST_CASE("a cancelled consumer starts again only after its last acknowledgement") {
    fixture at({.prefetch = 8});
    const auto task = at.deliver("a");
    at.tasks.set_paused(0, true, at.now);
    at.unsubscribe().tasks.set_paused(0, false, at.now);
    CHECK(at.end(task).has_no<action::subscribe>());
    CHECK(at.after(1ms).one<action::settle>().delivery == task);
    CHECK(at.after(0ms).one<action::subscribe>().prefetch == 8);
}

} // namespace taskwire::tools::scheduling

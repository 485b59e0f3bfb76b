#include "scheduler_fixture.hpp"

namespace taskwire::tools::scheduling {
namespace {

fixture& cancel_task(fixture& worker, delivery_number task) {
    worker.tasks.cancel_tasks({&task, 1}, worker.now);
    return worker.read();
}

bool is_cancelled_copy(const outgoing& copy) {
    return copy.to == destination::failed_queue && copy.failure &&
           copy.failure->error == "cancelled";
}

TEST_CASE("a cancelled run goes to the failed queue, whatever it reports and the policy says") {
    for (const auto at_end : {failure_action::keep, failure_action::drop, failure_action::stop}) {
        for (const auto status : {run_status::done, run_status::done_then_drain, run_status::failed,
                                  run_status::start_again}) {
            scheduler_options options = with_slots(1);
            options.retries.at_end = at_end;
            options.breaker_threshold = 1;
            options.counts_every_failure = true;
            fixture worker(options);
            const auto task = worker.deliver("a");
            CHECK(cancel_task(worker, task).one<action::terminate>().slot == 0);
            CHECK(cancel_task(worker, task).actions.empty());
            CHECK(is_cancelled_copy(worker.end(task, status).message()));
            CHECK(worker.has_no<action::settle>());
            CHECK_FALSE(worker.publish(task).one<action::settle>().requeues);
            CHECK_FALSE(worker.tasks.is_any_breaker_open());
            CHECK_FALSE(worker.tasks.is_draining());
        }
    }
}

TEST_CASE("a cancelled task that was prefetched never starts") {
    fixture worker({.slot_count = 1, .prefetch = 3});
    const auto running = worker.deliver("a");
    const auto cancelled = worker.deliver("b");
    const auto next = worker.deliver("c");
    CHECK(is_cancelled_copy(cancel_task(worker, cancelled).message()));
    CHECK(worker.has_no<action::terminate>());
    CHECK(worker.publish(cancelled).end(running).one<action::run>().task == next);
}

TEST_CASE("a task that arrives cancelled gets its reply, and does not count for --max-tasks") {
    for (const auto delay : {0ms, 60'000ms}) {
        scheduler_options options = with_slots(1);
        options.task_count_max = 1;
        fixture worker(options);
        const auto task = worker.deliver(
            {0, 0}, {.id = "a", .delay = {delay}, .wants_reply = true, .is_cancelled = true});
        CHECK(worker.has_no<action::run>());
        CHECK(is_cancelled_copy(worker.message()));
        CHECK(worker.publish(task).message().result->error == "cancelled");
        CHECK(worker.publish(task).one<action::settle>().delivery == task);
        CHECK_FALSE(worker.tasks.is_count_reached());
    }
}

TEST_CASE("the rest of a cancelled batch runs again, whatever its command reports") {
    for (const auto status : {run_status::done, run_status::done_then_drain, run_status::failed}) {
        fixture worker(with_slots(1, 2), {single_active});
        const auto other = worker.deliver("a");
        const auto cancelled = worker.deliver("b");
        CHECK(cancel_task(worker, cancelled).one<action::terminate>().slot == 0);
        CHECK(worker.end(other, {.status = status, .exit_status = 0}).one<action::publish>().task ==
              cancelled);
        CHECK_FALSE(worker.emits(event_kind::batch_failed));
        CHECK(worker.publish(cancelled).one<action::run>().task == other);
    }
}

TEST_CASE("a task whose copy is on its way is not cancelled in the worker") {
    for (const bool may_succeed : {true, false}) {
        fixture worker(with_slots(1));
        const auto task = worker.deliver("a");
        worker.end(task, {.status = run_status::failed, .may_succeed = may_succeed});
        CHECK(cancel_task(worker, task).actions.empty());
        CHECK(cancel_stage_of(worker.tasks.held_tasks().at(task)) ==
              (may_succeed ? cancel_stage::leaving : cancel_stage::too_late));
    }
}

TEST_CASE("a stop hands back a cancelled task that the failed queue does not confirm") {
    fixture worker(with_slots(1));
    worker.deliver({0, 0}, {.id = "a", .is_cancelled = true});
    worker.tasks.stop(worker.now);
    CHECK(worker.read().unsubscribe().after(4s).message().to == destination::work_queue);
}

TEST_CASE("a cancelled task that is handed back keeps its delay") {
    const delay_note note{1h};
    fixture worker(with_slots(1));
    worker.deliver({0, 0}, {.id = "a", .delay = {.time = 1h, .note = note}, .is_cancelled = true});
    worker.tasks.stop(worker.now);
    CHECK(worker.read().unsubscribe().after(4s).message().delay == note);
}

} // namespace
} // namespace taskwire::tools::scheduling

#include "scheduler_fixture.hpp"

#include <array>

namespace taskwire::tools::scheduling {

namespace {

constexpr origin first_consumer{0, 0};

} // namespace

TEST_SUITE("scheduler") {
    TEST_CASE("runs a task, and acknowledges it when it is done") {
        fixture at;
        const auto task = at.deliver("a");
        CHECK(at.one<action::run>().task == task);
        at.end(task);
        CHECK_FALSE(at.one<action::settle>().requeues);
        CHECK(at.one<action::forget>().delivery == task);
        CHECK(at.has_no<action::cancel>());
        CHECK(at.tasks.is_idle());
    }

    TEST_CASE("acknowledges a failed task when the broker has its copy, not before") {
        fixture at;
        const auto task = at.deliver("a");
        const outgoing copy = at.end(task, run_status::failed).message();
        CHECK(copy.to == destination::retry_queue);
        CHECK(copy.retry_queue == 1s);
        CHECK(copy.failure.value_or(run_result{}).error == "exit status 1");
        CHECK(at.has_no<action::settle>());
        CHECK_FALSE(at.publish(task).one<action::settle>().requeues);
        CHECK(at.emits(event_kind::retried));
    }

    TEST_CASE("is stuck while no command runs and no other task can start") {
        fixture at(with_slots(2));
        CHECK_FALSE(at.tasks.is_stuck());
        const auto first = at.deliver("a");
        at.end(first, run_status::failed).publish(first, publish_result::failed);
        CHECK_FALSE(at.tasks.is_stuck()); // a slot is free
        SUBCASE("the other command cannot be started") {
            const auto second = at.deliver("b", 1);
            CHECK_FALSE(at.tasks.is_stuck()); // it runs
            at.end(second, run_status::start_again);
        }
        SUBCASE("a delayed task fills the other consumer") {
            at.deliver({0, 1}, {.id = "b", .delay = {.time = 1h}});
        }
        CHECK(at.tasks.is_stuck());
        at.after(1s).publish(first);
        CHECK_FALSE(at.tasks.is_stuck());
    }

    TEST_CASE("keeps a task in the failed queue if there is no retry queue for it") {
        fixture at;
        const auto task = at.deliver("a");
        at.end(task, run_status::failed).publish(task, publish_result::no_retry_queue);
        CHECK(at.message().to == destination::failed_queue);
        CHECK_FALSE(at.message().retry_in);
        CHECK(at.publish(task).emits(event_kind::kept));
    }

    TEST_CASE("ends soon after a stop, though no copy is kept: the task goes back") {
        fixture at;
        const auto task = at.deliver("a");
        at.end(task, run_status::failed).publish(task, publish_result::failed);
        at.tasks.stop(at.now);
        CHECK(at.after(0s).message().to == destination::retry_queue); // once more
        at.publish(task, publish_result::failed).after(3s);
        CHECK(at.message().to == destination::work_queue);
        CHECK(at.publish(task, publish_result::failed).one<action::settle>().requeues);
        at.tasks.on_ack_received(task, true, at.now);
        CHECK(at.unsubscribe().tasks.is_finished());
    }

    TEST_CASE("counts later attempts and final failures for the breaker only if it is told to") {
        for (const bool counts_every_failure : {false, true}) {
            fixture at({.breaker_threshold = 2, .counts_every_failure = counts_every_failure});
            for (const std::uint64_t attempt : {2U, 99U}) {
                const auto task = at.deliver("a", 0, attempt);
                at.end(task, run_status::failed).publish(task);
            }
            CHECK(at.tasks.is_breaker_open(0) == counts_every_failure);
        }
    }

    TEST_CASE(
        "lets a command run on when the connection is lost, and settles it by the next claim") {
        fixture at;
        const auto first = at.deliver("a");
        at.tasks.on_disconnected(at.now);
        CHECK(at.read().has_no<action::terminate>());
        const auto second = at.deliver("a", 0, 1, true);
        CHECK(at.has_no<action::run>());
        CHECK(at.end(first).one<action::settle>().delivery == second);
        CHECK(at.all<action::forget>().size() == 2);
    }

    TEST_CASE("does not run a task again that ended while the connection was lost") {
        fixture at;
        const auto task = at.deliver("a");
        at.tasks.on_disconnected(at.now);
        CHECK(at.end(task).emits(event_kind::acknowledged_later));
        const auto again = at.deliver("a", 0, 1, true);
        CHECK(at.has_no<action::run>());
        CHECK(at.one<action::settle>().delivery == again);
    }

    TEST_CASE("does not take a task for done because another queue had the same message") {
        fixture at({.weights = {1, 1}});
        const auto task = at.answer_polls({1, 0}).answer_fetch("a", 0);
        at.tasks.on_disconnected(at.now);
        at.end(task).now += 1s;
        at.tasks.on_connected(false, at.now);
        at.read().answer_polls({0, 1}).answer_fetch("a", 0, true);
        CHECK(at.has_no<action::settle>());
        CHECK(at.all<action::run>().size() == 1);
    }

    TEST_CASE("terminates a task that it could not recognize") {
        fixture at;
        at.deliver(first_consumer, {.id = "made up"});
        at.tasks.on_disconnected(at.now);
        CHECK(at.read().one<action::terminate>().slot == 0);
        CHECK(at.emits(event_kind::killed_unrecognizable));
    }

    TEST_CASE("drops a task that has not started when its claim is lost") {
        fixture at({.rate = {50ms}});
        at.end(at.deliver("a"));
        at.deliver("b");
        at.tasks.on_disconnected(at.now);
        CHECK(at.after(1s).has_no<action::run>());
    }

    TEST_CASE("gives a task to a lease before the broker takes it back") {
        fixture at;
        const auto task = at.deliver("a");
        const auto lease = at.after(24min).one<action::lease>().lease;
        at.tasks.on_lease_answer(lease, {.queue = "q"}, at.now);
        at.tasks.on_lease_answer(lease, {}, at.now);
        CHECK(at.read().is_before<action::cancel, action::settle>());
        SUBCASE("nothing happens") {
            CHECK(at.end(task).one<action::delete_lease>().queue == "q");
        }
        SUBCASE("the acknowledgement is lost, so the redelivery replaces the lease") {
            at.tasks.on_ack_received(task, false, at.now);
            at.tasks.on_ack_sent(task, true, true, at.now);
            const auto again = at.deliver("a", 0, 1, true);
            CHECK(at.one<action::delete_lease>().queue == "q");
            CHECK(at.has_no<action::settle>());
            CHECK(at.end(task).one<action::settle>().delivery == again);
        }
    }

    TEST_CASE(
        "needs a lease on a broker without a timeout only for a task that basic.get brought") {
        fixture plain;
        plain.tasks.on_connected(true, plain.now);
        plain.deliver("a");
        CHECK(plain.after(1h).has_no<action::lease>());
        fixture several({.weights = {1, 1}});
        several.tasks.on_connected(true, several.now);
        several.answer_polls({1, 0}).answer_fetch("a", 0);
        CHECK(several.after(24min).emits(event_kind::leased));
    }

    TEST_CASE("gives back a task that waits for too long for a slot") {
        fixture at({.weights = {1, 1}}, {{}, single_active});
        at.answer_polls({1}).answer_fetch("a", 0);
        const auto waits = at.deliver("b", 1);
        CHECK(at.has_no<action::run>());
        CHECK(at.after(24min).one<action::publish>().task == waits);
    }

    TEST_CASE("takes no more tasks than it was told") {
        auto options = with_slots(2);
        options.task_count_max = 3;
        fixture at(options);
        const auto first = at.deliver("a");
        const auto second = at.deliver("b", 1);
        CHECK(at.end(first).has_no<action::cancel>());
        CHECK(at.end(second).one<action::cancel>().consumer == 1);
        at.deliver("c");
        CHECK(at.tasks.is_draining());
    }

    TEST_CASE("sends a delayed task on, and keeps it for the last second") {
        fixture at;
        const auto task = at.deliver(first_consumer, {.id = "a", .delay = {90s}});
        CHECK(at.message().retry_queue == 60s);
        CHECK_FALSE(at.publish(task).one<action::settle>().requeues);
        at.deliver(first_consumer, {.id = "a", .delay = {500ms}});
        CHECK(at.has_no<action::publish>());
        CHECK(at.after(499ms).has_no<action::run>());
        CHECK(at.after(1ms).all<action::run>().size() == 1);
    }

    TEST_CASE("does not run a delayed task whose copy an alarm holds up") {
        fixture at;
        const auto task = at.deliver(first_consumer, {.id = "a", .delay = {2s}});
        CHECK(at.after(10min).has_no<action::run>());
        CHECK_FALSE(at.publish(task).one<action::settle>().requeues);
    }

    TEST_CASE("gives an early task back that no retry queue takes, before the broker takes it") {
        fixture at;
        const auto task = at.deliver(first_consumer, {.id = "a", .delay = {2h}});
        at.after(24min).publish(task, publish_result::failed).after(0s);
        CHECK(at.message().to == destination::work_queue);
    }

    TEST_CASE("requeues an early task at its end if it may not publish") {
        fixture at;
        const auto task = at.deliver(first_consumer, {.id = "a", .delay = {2h}});
        at.tasks.drain(false, at.now);
        CHECK(at.publish(task, publish_result::forbidden).one<action::settle>().requeues);
        CHECK(at.tasks.is_idle());
    }

    TEST_CASE("gives an early task back as soon as it drains") {
        fixture at;
        at.deliver(first_consumer, {.id = "a", .delay = {500ms}});
        at.tasks.drain(false, at.now);
        CHECK(at.read().message().to == destination::work_queue);
    }

    TEST_CASE("gives the copy of a task no more time because its retry queue is missing") {
        fixture at({.has_drain_timeout = true});
        const auto task = at.deliver("a");
        at.end(task, run_status::failed).tasks.abort(at.now);
        at.publish(task, publish_result::no_retry_queue).publish(task, publish_result::failed);
        CHECK(at.message().to == destination::work_queue);
    }

    TEST_CASE("awaits the copy of a failed task when it gives up: a second one would run, too") {
        fixture at;
        const auto task = at.deliver("a");
        at.end(task, run_status::failed).tasks.abort(at.now);
        CHECK(at.read().has_no<action::publish>());
        CHECK_FALSE(at.publish(task).one<action::settle>().requeues);
    }

    TEST_CASE("counts a run as lost whose acknowledgement was too late") {
        fixture at({.long_runs = long_run_policy::warn});
        const task_facts nameless{
            .id = "a", .marks = {.noted = 2, .counted = {}}, .is_again = true};
        const auto task = at.deliver(first_consumer, nameless);
        CHECK(at.after(1h).emits(event_kind::overdue));
        at.end(task).tasks.on_ack_sent(task, false, false, at.now);
        at.deliver(first_consumer, nameless);
        CHECK(at.message().to == destination::failed_queue);
    }

    TEST_CASE("counts a crash if the broker takes a task back before its copy is confirmed") {
        fixture at({.long_runs = long_run_policy::warn});
        const auto first = at.deliver("a");
        at.end(first, run_status::failed).publish(first, publish_result::failed);
        at.tasks.on_channel_lost(first_consumer, channel_loss::timed_out, at.now);
        at.deliver("a", 0, 1, true);
        CHECK(at.one<action::run>().lost_runs == 1);
    }

    TEST_CASE("keeps the count of a task that goes back without a copy") {
        fixture at({.long_runs = long_run_policy::warn});
        const auto first = at.deliver("a");
        at.tasks.on_channel_lost(first_consumer, channel_loss::timed_out, at.now);
        const auto waiting = at.deliver("a", 0, 1, true);
        at.after(24min).publish(waiting, publish_result::failed).end(first).unsubscribe();
        at.deliver("a", 0, 1, true);
        CHECK(at.one<action::run>().lost_runs == 1);
    }

    TEST_CASE("runs the tasks of a failed batch alone, also if nobody settles them") {
        fixture at(with_slots(1, 2), {single_active});
        const auto first = at.deliver("a");
        const auto second = at.deliver("b");
        CHECK(at.end(first, run_status::failed).one<action::run>().task == first);
        at.tasks.on_disconnected(at.now);
        CHECK(at.end(first).one<action::run>().task == second);
    }

    TEST_CASE("hands a batch back whose command exits with a stop code") {
        auto options = with_slots(1, 2);
        SUBCASE("with more tasks to come") {}
        SUBCASE("as the last one of --max-tasks") {
            options.task_count_max = 2;
        }
        fixture at(options, {single_active});
        const auto first = at.deliver("a");
        at.deliver("b");
        at.end(first, run_status::done_then_drain);
        CHECK(at.tasks.is_draining());
        CHECK(at.has_no<action::settle>());
        CHECK(at.has_no<action::run>());
        REQUIRE(at.all<action::publish>().size() == 2);
        for (const action::publish& each : at.all<action::publish>()) {
            CHECK(each.message.to == destination::work_queue);
            CHECK(each.message.ran_for.has_value());
        }
    }

    TEST_CASE("acknowledges a batch after exit status 0, also if that is a stop code") {
        fixture at(with_slots(1, 2), {single_active});
        const auto first = at.deliver("a");
        at.deliver("b");
        at.end(first, {.status = run_status::done_then_drain, .exit_status = 0});
        CHECK(at.all<action::settle>().size() == 2);
        CHECK(at.tasks.is_draining());
    }

    TEST_CASE("fills no batch beyond the number of tasks that it was told") {
        auto options = with_slots(1, 2);
        options.task_count_max = 3;
        fixture at(options, {single_active});
        const auto first = at.deliver("a");
        at.deliver("b");
        at.end(first).deliver("c");
        CHECK(at.one<action::run>().batch.empty());
    }

    TEST_CASE("starts a command later that could not be started, but not after a stop") {
        fixture at;
        const auto task = at.deliver("a");
        at.end(task, run_status::start_again);
        CHECK(at.after(999ms).has_no<action::run>());
        CHECK(at.after(1ms).all<action::run>().size() == 1);
        at.end(task, run_status::start_again).tasks.stop(at.now);
        CHECK(at.read().message().to == destination::work_queue);
    }

    TEST_CASE("does not count it as a failure when a signal was for the worker, too") {
        fixture at;
        at.end(at.deliver("a"), {.status = run_status::failed, .died_of_stop = true});
        SUBCASE("the worker's came within a second") {
            at.after(900ms).tasks.stop(at.now);
            CHECK(at.read().message().to == destination::work_queue);
        }
        SUBCASE("it got none") {
            CHECK(at.after(1s).message().failure.has_value());
        }
    }

    TEST_CASE("counts a signal as a failure that comes long after the worker's") {
        fixture at;
        const auto task = at.deliver("a");
        at.tasks.stop(at.now);
        at.after(2s).end(task, {.status = run_status::failed, .died_of_stop = true});
        CHECK(at.message().failure.has_value());
    }

    TEST_CASE("does not acknowledge a body that was not written") {
        fixture at({.slot_count = 3, .prefetch = 3});
        const auto task = at.deliver(first_consumer, {});
        SUBCASE("there is no room for it") {
            CHECK(at.end(task, run_status::not_now).one<action::publish>().task == task);
        }
        SUBCASE("the worker aborts") {
            at.tasks.abort(at.now);
            CHECK(at.read().all<action::terminate>().size() == 1);
            CHECK(at.end(task).message().ran_for.has_value());
        }
        SUBCASE("the connection is lost") {
            at.tasks.on_disconnected(at.now);
            CHECK(at.read().all<action::terminate>().size() == 1);
            CHECK(at.end(task).has_no<action::settle>());
            CHECK(at.all<task_event>().back().end.outcome == task_outcome::redelivered);
        }
        CHECK(at.tasks.is_idle());
    }

    TEST_CASE("runs a task alone before its last chance") {
        fixture at(with_slots(3));
        const auto other = at.deliver("a");
        const auto suspect = at.deliver(
            {0, 1}, {.id = "b", .identity = {.id = "b"}, .marks = {.noted = 2}, .is_again = true});
        CHECK(at.one<action::cancel>().consumer == 2);
        CHECK(at.one<action::cancel>().awaits_quiet);
        CHECK(at.end(other).one<action::cancel>().consumer == 0);
        CHECK(at.unsubscribe(0).has_no<action::run>()); // another may be on its way
        CHECK(at.unsubscribe(2).one<action::run>().task == suspect);
    }
}

TEST_CASE("a requested delay goes through the retry queues of delayed tasks") {
    for (const auto& [asked, queue, first] :
         {std::array{30'000ms, 10'000ms, 10'000ms}, std::array{200ms, 1'000ms, 200ms}}) {
        fixture with;
        with.end(with.deliver("a"), {.status = run_status::failed, .requested_delay = asked});
        CHECK(with.message().retry_queue == queue);
        CHECK(with.message().retry_in == first);
        CHECK(with.message().starts_in == asked);
        CHECK(with.message().delay == delay_note{asked - first});
    }
}

} // namespace taskwire::tools::scheduling

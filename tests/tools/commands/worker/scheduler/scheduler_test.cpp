#include "scheduler_fixture.hpp"

#include <array>

namespace taskwire::tools::scheduling {

namespace {

constexpr origin first_consumer{0, 0};

} // namespace

TEST_SUITE("scheduler") {
    TEST_CASE("runs a task, and acknowledges it when it is done") {
        fixture worker;
        const auto task = worker.deliver("a");
        CHECK(worker.one<action::run>().task == task);
        worker.end(task);
        CHECK_FALSE(worker.one<action::settle>().requeues);
        CHECK(worker.one<action::forget>().delivery == task);
        CHECK(worker.has_no<action::cancel>());
        CHECK(worker.tasks.is_idle());
    }

    TEST_CASE("acknowledges a failed task when the broker has its copy, not before") {
        fixture worker;
        const auto task = worker.deliver("a");
        const outgoing copy = worker.end(task, run_status::failed).message();
        CHECK(copy.to == destination::retry_queue);
        CHECK(copy.retry_queue == 1s);
        CHECK(copy.failure.value_or(run_result{}).error == "exit status 1");
        CHECK(worker.has_no<action::settle>());
        CHECK_FALSE(worker.publish(task).one<action::settle>().requeues);
        CHECK(worker.emits(event_kind::retried));
    }

    TEST_CASE("is stuck while no command runs and no other task can start") {
        fixture worker(with_slots(2));
        CHECK_FALSE(worker.tasks.is_stuck());
        const auto first = worker.deliver("a");
        worker.end(first, run_status::failed).publish(first, publish_result::failed);
        CHECK_FALSE(worker.tasks.is_stuck()); // a slot is free
        SUBCASE("the other command cannot be started") {
            const auto second = worker.deliver("b", 1);
            CHECK_FALSE(worker.tasks.is_stuck()); // the second task is running
            worker.end(second, run_status::start_again);
        }
        SUBCASE("a delayed task fills the other consumer") {
            worker.deliver({0, 1}, {.id = "b", .delay = {.time = 1h}});
        }
        CHECK(worker.tasks.is_stuck());
        worker.after(1s).publish(first);
        CHECK_FALSE(worker.tasks.is_stuck());
    }

    TEST_CASE("keeps a task in the failed queue if there is no retry queue for it") {
        fixture worker;
        const auto task = worker.deliver("a");
        worker.end(task, run_status::failed).publish(task, publish_result::no_retry_queue);
        CHECK(worker.message().to == destination::failed_queue);
        CHECK_FALSE(worker.message().retry_in);
        CHECK(worker.publish(task).emits(event_kind::kept));
    }

    TEST_CASE("ends soon after a stop, though no copy is kept: the task goes back") {
        fixture worker;
        const auto task = worker.deliver("a");
        worker.end(task, run_status::failed).publish(task, publish_result::failed);
        worker.tasks.stop(worker.now);
        CHECK(worker.after(0s).message().to == destination::retry_queue); // one more try
        worker.publish(task, publish_result::failed).after(3s);
        CHECK(worker.message().to == destination::work_queue);
        CHECK(worker.publish(task, publish_result::failed).one<action::settle>().requeues);
        worker.tasks.on_ack_received(task, true, worker.now);
        CHECK(worker.unsubscribe().tasks.is_finished());
    }

    TEST_CASE("counts later attempts and final failures for the breaker only if it is told to") {
        for (const bool counts_every_failure : {false, true}) {
            fixture worker({.breaker_threshold = 2, .counts_every_failure = counts_every_failure});
            for (const std::uint64_t attempt : {2U, 99U}) {
                const auto task = worker.deliver("a", 0, attempt);
                worker.end(task, run_status::failed).publish(task);
            }
            CHECK(worker.tasks.is_breaker_open(0) == counts_every_failure);
        }
    }

    TEST_CASE(
        "lets a command run on when the connection is lost, and settles it by the next claim") {
        fixture worker;
        const auto first = worker.deliver("a");
        worker.tasks.on_disconnected(worker.now);
        CHECK(worker.read().has_no<action::terminate>());
        const auto second = worker.deliver("a", 0, 1, true);
        CHECK(worker.has_no<action::run>());
        CHECK(worker.end(first).one<action::settle>().delivery == second);
        CHECK(worker.all<action::forget>().size() == 2);
    }

    TEST_CASE("does not run a task again that ended while the connection was lost") {
        fixture worker;
        const auto task = worker.deliver("a");
        worker.tasks.on_disconnected(worker.now);
        CHECK(worker.end(task).emits(event_kind::acknowledged_later));
        const auto again = worker.deliver("a", 0, 1, true);
        CHECK(worker.has_no<action::run>());
        CHECK(worker.one<action::settle>().delivery == again);
    }

    TEST_CASE("does not take a task for done because another queue had the same message") {
        fixture worker({.weights = {1, 1}});
        const auto task = worker.answer_polls({1, 0}).answer_fetch("a", 0);
        worker.tasks.on_disconnected(worker.now);
        worker.end(task).now += 1s;
        worker.tasks.on_connected({}, worker.now);
        worker.read().answer_polls({0, 1}).answer_fetch("a", 0, true);
        CHECK(worker.has_no<action::settle>());
        CHECK(worker.all<action::run>().size() == 1);
    }

    TEST_CASE("terminates a task that it could not recognize") {
        fixture worker;
        worker.deliver(first_consumer, {.id = "made up"});
        worker.tasks.on_disconnected(worker.now);
        CHECK(worker.read().one<action::terminate>().slot == 0);
        CHECK(worker.emits(event_kind::killed_unrecognizable));
    }

    TEST_CASE("drops a task that has not started when its claim is lost") {
        fixture worker({.rate = {50ms}});
        worker.end(worker.deliver("a"));
        worker.deliver("b");
        worker.tasks.on_disconnected(worker.now);
        CHECK(worker.after(1s).has_no<action::run>());
    }

    TEST_CASE("gives a task to a lease before the broker takes it back") {
        fixture worker;
        const auto task = worker.deliver("a");
        const auto lease = worker.after(24min).one<action::lease>().lease;
        worker.tasks.on_lease_answer(lease, {.queue = "q"}, worker.now);
        worker.tasks.on_lease_answer(lease, {}, worker.now);
        CHECK(worker.read().is_before<action::cancel, action::settle>());
        SUBCASE("nothing happens") {
            CHECK(worker.end(task).one<action::delete_lease>().queue == "q");
        }
        SUBCASE("the acknowledgement is lost, so the redelivery replaces the lease") {
            worker.tasks.on_ack_received(task, false, worker.now);
            worker.tasks.on_ack_sent(task, true, true, worker.now);
            const auto again = worker.deliver("a", 0, 1, true);
            CHECK(worker.one<action::delete_lease>().queue == "q");
            CHECK(worker.has_no<action::settle>());
            CHECK(worker.end(task).one<action::settle>().delivery == again);
        }
    }

    TEST_CASE(
        "needs a lease on a broker without a timeout only for a task that basic.get brought") {
        fixture plain;
        plain.tasks.on_connected({.is_extendable = true}, plain.now);
        plain.deliver("a");
        CHECK(plain.after(1h).has_no<action::lease>());
        fixture several({.weights = {1, 1}});
        several.tasks.on_connected({.is_extendable = true}, several.now);
        several.answer_polls({1, 0}).answer_fetch("a", 0);
        CHECK(several.after(24min).emits(event_kind::leased));
    }

    TEST_CASE("needs a lease for a classic queue unless the broker exempts such queues") {
        for (const bool has_timeout : {true, false}) {
            fixture worker;
            worker.tasks.on_connected({.is_extendable = true, .applies_to_classic = has_timeout},
                                      worker.now);
            worker.deliver({0, 0},
                           {.id = "a", .identity = {.id = "a"}, .is_from_classic_queue = true});
            CHECK(worker.after(24min).emits(event_kind::leased) == has_timeout);
        }
    }

    TEST_CASE("waits ten seconds for a missing command, anew for each task") {
        fixture worker;
        const auto first = worker.deliver("a");
        worker.end(first, run_status::await_command).after(1s).one<action::run>();
        worker.end(first).after(1min);
        const auto second = worker.deliver("b");
        for (const auto pause : {1s, 2s, 4s, 3s}) {
            CHECK(worker.end(second, run_status::await_command).one<task_event>().time == pause);
            worker.after(pause).one<action::run>();
        }
        CHECK(worker.end(second, run_status::await_command).emits(event_kind::command_unusable));
        CHECK(worker.tasks.is_draining());
    }

    TEST_CASE("gives back a task that waits for too long for a slot") {
        fixture worker({.weights = {1, 1}}, {{}, single_active});
        worker.answer_polls({1}).answer_fetch("a", 0);
        const auto waiting = worker.deliver("b", 1);
        CHECK(worker.has_no<action::run>());
        CHECK(worker.after(24min).one<action::publish>().task == waiting);
    }

    TEST_CASE("takes no more tasks than it was told") {
        auto options = with_slots(2);
        options.task_count_max = 3;
        fixture worker(options);
        const auto first = worker.deliver("a");
        const auto second = worker.deliver("b", 1);
        CHECK(worker.end(first).has_no<action::cancel>());
        CHECK(worker.end(second).one<action::cancel>().consumer == 1);
        worker.deliver("c");
        CHECK(worker.tasks.is_draining());
    }

    TEST_CASE("sends a delayed task on, and keeps it for the last second") {
        fixture worker;
        const auto task = worker.deliver(first_consumer, {.id = "a", .delay = {90s}});
        CHECK(worker.message().retry_queue == 60s);
        CHECK_FALSE(worker.publish(task).one<action::settle>().requeues);
        worker.deliver(first_consumer, {.id = "a", .delay = {500ms}});
        CHECK(worker.has_no<action::publish>());
        CHECK(worker.after(499ms).has_no<action::run>());
        CHECK(worker.after(1ms).all<action::run>().size() == 1);
    }

    TEST_CASE("does not run a delayed task whose copy an alarm holds up") {
        fixture worker;
        const auto task = worker.deliver(first_consumer, {.id = "a", .delay = {2s}});
        CHECK(worker.after(10min).has_no<action::run>());
        CHECK_FALSE(worker.publish(task).one<action::settle>().requeues);
    }

    TEST_CASE("gives an early task back that no retry queue takes, before the broker takes it") {
        fixture worker;
        const auto task = worker.deliver(first_consumer, {.id = "a", .delay = {2h}});
        worker.after(24min).publish(task, publish_result::failed).after(0s);
        CHECK(worker.message().to == destination::work_queue);
    }

    TEST_CASE("requeues an early task at its end if it may not publish") {
        fixture worker;
        const auto task = worker.deliver(first_consumer, {.id = "a", .delay = {2h}});
        worker.tasks.drain(false, worker.now);
        CHECK(worker.publish(task, publish_result::forbidden).one<action::settle>().requeues);
        CHECK(worker.tasks.is_idle());
    }

    TEST_CASE("gives an early task back as soon as it drains") {
        fixture worker;
        worker.deliver(first_consumer, {.id = "a", .delay = {500ms}});
        worker.tasks.drain(false, worker.now);
        CHECK(worker.read().message().to == destination::work_queue);
    }

    TEST_CASE("gives the copy of a task no more time because its retry queue is missing") {
        fixture worker({.has_drain_timeout = true});
        const auto task = worker.deliver("a");
        worker.end(task, run_status::failed).tasks.abort(worker.now);
        worker.publish(task, publish_result::no_retry_queue).publish(task, publish_result::failed);
        CHECK(worker.message().to == destination::work_queue);
    }

    TEST_CASE("awaits the copy of a failed task when it gives up: a second one would run, too") {
        fixture worker;
        const auto task = worker.deliver("a");
        worker.end(task, run_status::failed).tasks.abort(worker.now);
        CHECK(worker.read().has_no<action::publish>());
        CHECK_FALSE(worker.publish(task).one<action::settle>().requeues);
    }

    TEST_CASE("counts a run as lost whose acknowledgement was too late") {
        fixture worker({.long_runs = long_run_policy::warn});
        const task_facts nameless{
            .id = "a", .marks = {.noted = 2, .counted = {}}, .is_again = true};
        const auto task = worker.deliver(first_consumer, nameless);
        CHECK(worker.after(1h).emits(event_kind::overdue));
        worker.end(task).tasks.on_ack_sent(task, false, false, worker.now);
        worker.deliver(first_consumer, nameless);
        CHECK(worker.message().to == destination::failed_queue);
    }

    TEST_CASE("counts a crash if the broker takes a task back before its copy is confirmed") {
        fixture worker({.long_runs = long_run_policy::warn});
        const auto first = worker.deliver("a");
        worker.end(first, run_status::failed).publish(first, publish_result::failed);
        worker.tasks.on_channel_lost(first_consumer, channel_loss::timed_out, worker.now);
        worker.deliver("a", 0, 1, true);
        CHECK(worker.one<action::run>().lost_runs == 1);
    }

    TEST_CASE("keeps the count of a task that goes back without a copy") {
        fixture worker({.long_runs = long_run_policy::warn});
        const auto first = worker.deliver("a");
        worker.tasks.on_channel_lost(first_consumer, channel_loss::timed_out, worker.now);
        const auto waiting = worker.deliver("a", 0, 1, true);
        worker.after(24min).publish(waiting, publish_result::failed).end(first).unsubscribe();
        worker.deliver("a", 0, 1, true);
        CHECK(worker.one<action::run>().lost_runs == 1);
    }

    TEST_CASE("runs the tasks of a failed batch alone, also if nobody settles them") {
        fixture worker(with_slots(1, 2), {single_active});
        const auto first = worker.deliver("a");
        const auto second = worker.deliver("b");
        CHECK(worker.end(first, run_status::failed).one<action::run>().task == first);
        worker.tasks.on_disconnected(worker.now);
        CHECK(worker.end(first).one<action::run>().task == second);
    }

    TEST_CASE("hands a batch back whose command exits with a stop code") {
        auto options = with_slots(1, 2);
        SUBCASE("with more tasks to come") {}
        SUBCASE("as the last one of --max-tasks") {
            options.task_count_max = 2;
        }
        fixture worker(options, {single_active});
        const auto first = worker.deliver("a");
        worker.deliver("b");
        worker.end(first, run_status::done_then_drain);
        CHECK(worker.tasks.is_draining());
        CHECK(worker.has_no<action::settle>());
        CHECK(worker.has_no<action::run>());
        REQUIRE(worker.all<action::publish>().size() == 2);
        for (const action::publish& each : worker.all<action::publish>()) {
            CHECK(each.message.to == destination::work_queue);
            CHECK(each.message.ran_for.has_value());
        }
    }

    TEST_CASE("acknowledges a batch after exit status 0, also if that is a stop code") {
        fixture worker(with_slots(1, 2), {single_active});
        const auto first = worker.deliver("a");
        worker.deliver("b");
        worker.end(first, {.status = run_status::done_then_drain, .exit_status = 0});
        CHECK(worker.all<action::settle>().size() == 2);
        CHECK(worker.tasks.is_draining());
    }

    TEST_CASE("fills no batch beyond the number of tasks that it was told") {
        auto options = with_slots(1, 2);
        options.task_count_max = 3;
        fixture worker(options, {single_active});
        const auto first = worker.deliver("a");
        worker.deliver("b");
        worker.end(first).deliver("c");
        CHECK(worker.one<action::run>().batch.empty());
    }

    TEST_CASE("starts a command later that could not be started, but not after a stop") {
        fixture worker;
        const auto task = worker.deliver("a");
        worker.end(task, run_status::start_again);
        CHECK(worker.after(999ms).has_no<action::run>());
        CHECK(worker.after(1ms).all<action::run>().size() == 1);
        worker.end(task, run_status::start_again).tasks.stop(worker.now);
        CHECK(worker.read().message().to == destination::work_queue);
    }

    TEST_CASE("does not count it as a failure when a signal was for the worker, too") {
        fixture worker;
        worker.end(worker.deliver("a"), {.status = run_status::failed, .died_of_stop = true});
        SUBCASE("the worker's came within a second") {
            worker.after(900ms).tasks.stop(worker.now);
            CHECK(worker.read().message().to == destination::work_queue);
        }
        SUBCASE("it got none") {
            CHECK(worker.after(1s).message().failure.has_value());
        }
    }

    TEST_CASE("counts a signal as a failure that comes long after the worker's") {
        fixture worker;
        const auto task = worker.deliver("a");
        worker.tasks.stop(worker.now);
        worker.after(2s).end(task, {.status = run_status::failed, .died_of_stop = true});
        CHECK(worker.message().failure.has_value());
    }

    TEST_CASE("does not acknowledge a body that was not written") {
        fixture worker({.slot_count = 3, .prefetch = 3});
        const auto task = worker.deliver(first_consumer, {});
        SUBCASE("there is no room for it") {
            CHECK(worker.end(task, run_status::not_now).one<action::publish>().task == task);
        }
        SUBCASE("the worker aborts") {
            worker.tasks.abort(worker.now);
            CHECK(worker.read().all<action::terminate>().size() == 1);
            CHECK(worker.end(task).message().ran_for.has_value());
        }
        SUBCASE("the connection is lost") {
            worker.tasks.on_disconnected(worker.now);
            CHECK(worker.read().all<action::terminate>().size() == 1);
            CHECK(worker.end(task).has_no<action::settle>());
            CHECK(worker.all<task_event>().back().end.outcome == task_outcome::redelivered);
        }
        CHECK(worker.tasks.is_idle());
    }

    TEST_CASE("runs a task alone before its last chance") {
        fixture worker(with_slots(3));
        const auto other = worker.deliver("a");
        const auto suspect = worker.deliver(
            {0, 1}, {.id = "b", .identity = {.id = "b"}, .marks = {.noted = 2}, .is_again = true});
        CHECK(worker.one<action::cancel>().consumer == 2);
        CHECK(worker.one<action::cancel>().awaits_quiet);
        CHECK(worker.end(other).one<action::cancel>().consumer == 0);
        CHECK(worker.unsubscribe(0).has_no<action::run>()); // another task may be on its way
        CHECK(worker.unsubscribe(2).one<action::run>().task == suspect);
    }
}

TEST_CASE("a delay that is not round goes through the retry queues of delayed tasks") {
    for (const auto& [delay, queue] : {std::array{32'000ms, 10'000ms}, std::array{300ms, 1'000ms},
                                       std::array{30'000ms, 30'000ms}}) {
        fixture worker({.retries = {.delays = {.times = {delay}}, .jitter_percent = 0}});
        const outgoing copy = worker.end(worker.deliver("a"), run_status::failed).message();
        CHECK(copy.retry_queue == queue);
        CHECK(copy.starts_in == (delay == queue ? std::nullopt : std::optional(delay)));
    }
}

TEST_CASE("a requested delay goes through the retry queues of delayed tasks") {
    for (const auto& [asked, queue, first] :
         {std::array{30'000ms, 10'000ms, 10'000ms}, std::array{200ms, 1'000ms, 200ms}}) {
        fixture worker;
        worker.end(worker.deliver("a"), {.status = run_status::failed, .requested_delay = asked});
        CHECK(worker.message().retry_queue == queue);
        CHECK(worker.message().retry_in == first);
        CHECK(worker.message().starts_in == asked);
        CHECK(worker.message().delay == delay_note{asked - first});
    }
}

} // namespace taskwire::tools::scheduling

#include "office.hpp"

#include <scheduler/desk.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

TEST_SUITE("a desk") {
    TEST_CASE("runs a task, and acknowledges it when it is done") {
        office at;
        const auto task = at.deliver("a");
        CHECK(at.one<order::run>().task == task);
        at.end(task);
        CHECK(at.one<order::settle>().by == settlement::ack);
        CHECK(at.one<order::forget>().delivery == task);
        CHECK(at.tasks.is_idle());
    }

    TEST_CASE("acknowledges a failed task when the broker has its copy, not before") {
        office at;
        const auto task = at.deliver("a");
        at.end(task, verdict::failed);
        const auto copy = at.one<order::copy>();
        CHECK(copy.to == order::copy_place::rung);
        CHECK(copy.rung == 1s);
        CHECK(copy.failure->error == "exit status 1");
        CHECK(at.all<order::settle>().empty());
        at.copy(task);
        CHECK(at.one<order::settle>().by == settlement::ack);
        CHECK(at.tells(event::retried));
    }

    TEST_CASE("is stuck while no command runs and no other task can start") {
        office at(with_slots(2));
        CHECK_FALSE(at.tasks.is_stuck());
        const auto first = at.deliver("a");
        at.end(first, verdict::failed).copy(first, copy_result::not_kept);
        CHECK_FALSE(at.tasks.is_stuck()); // a slot is free
        SUBCASE("the other command cannot be started") {
            const auto second = at.deliver("b", 1);
            CHECK_FALSE(at.tasks.is_stuck()); // it runs
            at.end(second, verdict::start_again);
        }
        SUBCASE("a delayed task fills the other channel") {
            at.tasks.delivered(1, {.id = "b", .delay = {.time = 1h}}, at.now);
        }
        CHECK(at.tasks.is_stuck());
        at.after(1s).copy(first);
        CHECK_FALSE(at.tasks.is_stuck());
    }

    TEST_CASE("keeps a task in the failed queue if there is no rung for it") {
        office at;
        const auto task = at.deliver("a");
        at.end(task, verdict::failed).copy(task, copy_result::no_rung);
        CHECK(at.one<order::copy>().to == order::copy_place::failed_queue);
        CHECK_FALSE(at.one<order::copy>().retry_in);
    }

    TEST_CASE("ends soon after a stop, though no copy is kept: the task goes back") {
        office at;
        const auto task = at.deliver("a");
        at.end(task, verdict::failed).copy(task, copy_result::not_kept);
        at.tasks.stop(at.now);
        CHECK(at.read().all<order::cancel>().size() == 1);
        at.after(0s);
        at.one<order::copy>(); // once more
        at.copy(task, copy_result::not_kept).after(3s);
        CHECK(at.one<order::copy>().to == order::copy_place::own_queue);
        at.copy(task, copy_result::not_kept);
        CHECK(at.one<order::settle>().by == settlement::requeue);
        at.tasks.proven(task, true, at.now);
        at.tasks.channel_ended(0, false, at.now);
        CHECK(at.tasks.is_at_end());
    }

    TEST_CASE("takes no tasks while all fail, and rests before the broker can send another") {
        auto how = with_slots(1);
        how.failure_count_max = 2;
        office at(how);
        for (const std::string id : {"a", "b"}) {
            const auto task = at.deliver(id);
            at.end(task, verdict::failed).copy(task);
        }
        CHECK(at.tells(event::breaker_opened));
        CHECK(at.place<order::rest>() < at.place<order::settle>());
        at.tasks.channel_is(0, channel_phase::at_rest, at.now);
        at.read().after(1s);
        at.one<order::resume>();
        at.tasks.channel_is(0, channel_phase::consuming, at.now);
        at.end(at.deliver("c"));
        CHECK(at.tells(event::breaker_closed));

        SUBCASE("a stop ends it all the same") {
            at.tasks.stop(at.now);
            at.tasks.channel_ended(0, false, at.now);
            CHECK(at.tasks.is_at_end());
        }
    }

    TEST_CASE("counts later attempts and final failures for the breaker only if it is told to") {
        for (const bool counts_every_failure : {false, true}) {
            office at({.failure_count_max = 2, .counts_every_failure = counts_every_failure});
            for (const std::uint64_t attempt : {2U, 99U}) {
                const auto task = at.deliver("a", 0, attempt);
                at.end(task, verdict::failed).copy(task);
            }
            CHECK(at.tasks.is_paused() == counts_every_failure);
        }
    }

    TEST_CASE(
        "lets a command run on when the connection is lost, and settles it by the next claim") {
        office at;
        const auto first = at.deliver("a");
        at.tasks.connection_lost(at.now);
        CHECK(at.read().all<order::terminate>().empty());
        const auto second = at.deliver("a", 0, 1, true);
        CHECK(at.all<order::run>().empty());
        at.end(first);
        CHECK(at.one<order::settle>().delivery == second);
        CHECK(at.all<order::forget>().size() == 2);
    }

    TEST_CASE("does not run a task again that ended while the connection was lost") {
        office at;
        const auto task = at.deliver("a");
        at.tasks.connection_lost(at.now);
        at.read().end(task);
        CHECK(at.tells(event::acknowledged_later));
        const auto again = at.deliver("a", 0, 1, true);
        CHECK(at.all<order::run>().empty());
        CHECK(at.one<order::settle>().delivery == again);
    }

    TEST_CASE("keeps the slot for a higher queue that was empty, until it is so again") {
        office at({.channel_count = 2, .weights = {1, 1}, .is_strict = true});
        at.tasks.looked(0, true, at.now);
        const auto high = at.deliver("high");
        const auto low = at.deliver("low", 1);
        CHECK(at.end(high).all<order::run>().empty()); // another may be on its way
        at.tasks.looked(at.one<order::look>().channel, true, at.now);
        CHECK(at.read().one<order::run>().task == low);
    }

    TEST_CASE("does not take a task for done because another queue had the same message") {
        office at({.channel_count = 2, .weights = {1, 1}});
        at.tasks.looked(0, true, at.now);
        const auto task = at.deliver("a");
        at.tasks.connection_lost(at.now);
        at.end(task).deliver("a", 1, 1, true);
        CHECK(at.all<order::settle>().empty());
    }

    TEST_CASE("terminates a task that it could not recognize") {
        office at;
        const auto task = at.tasks.delivered(0, {.id = "made up"}, at.now);
        at.tasks.connection_lost(at.now);
        CHECK(at.read().one<order::terminate>().task == task);
        CHECK(at.tells(event::killed_unrecognizable));
    }

    TEST_CASE("gives a task to a lease before the broker takes it back") {
        office at;
        const auto task = at.deliver("a");
        at.after(24min);
        CHECK(at.place<order::rest>() < at.place<order::lease>());
        const auto lease = at.one<order::lease>().lease;
        at.tasks.leased(lease, {.queue = "q"}, at.now);
        at.tasks.leased(lease, {}, at.now);
        CHECK(at.read().one<order::settle>().by == settlement::ack);
        SUBCASE("nothing happens") {}
        SUBCASE("the end of the channel is told before the acknowledgement is") {
            at.tasks.proven(task, false, at.now);
            at.tasks.settled(task, true, true, at.now);
            const auto again = at.deliver("a", 0, 1, true);
            CHECK(at.one<order::settle>().delivery == again);
        }
        at.end(task);
        CHECK(at.one<order::remove>().queue == "q");
    }

    TEST_CASE("gives back a task that waits for too long for a slot") {
        auto how = with_slots(2);
        how.slot_count = 1;
        office at(how);
        at.deliver("a");
        const auto waits = at.deliver("b", 1);
        CHECK(at.all<order::run>().empty());
        at.after(24min);
        CHECK(at.one<order::copy>().task == waits);
    }

    TEST_CASE("takes no more tasks than it was told") {
        auto how = with_slots(2);
        how.task_count_max = 1;
        office at(how);
        at.deliver("a");
        at.one<order::cancel>();
        const auto surplus = at.deliver("b", 1);
        CHECK(at.one<order::copy>().task == surplus);
        CHECK(at.one<order::copy>().to == order::copy_place::own_queue);
    }

    TEST_CASE("sends a delayed task on, and keeps it for the last second") {
        office at;
        const auto task = at.tasks.delivered(0, {.id = "a", .delay = {90s}}, at.now);
        CHECK(at.read().one<order::copy>().rung == 60s);
        at.copy(task);
        CHECK(at.one<order::settle>().by == settlement::ack);
        at.tasks.delivered(0, {.id = "a", .delay = {500ms}}, at.now);
        CHECK(at.read().all<order::copy>().empty());
        CHECK(at.after(499ms).all<order::run>().empty());
        CHECK(at.after(1ms).all<order::run>().size() == 1);
    }

    TEST_CASE("gives an early task back that no rung takes, before the broker takes it") {
        office at;
        const auto task = at.tasks.delivered(0, {.id = "a", .delay = {2h}}, at.now);
        at.copy(task, copy_result::not_kept).after(24min);
        CHECK(at.one<order::copy>().to == order::copy_place::own_queue);
    }

    TEST_CASE("requeues an early task at its end if it may not publish") {
        office at;
        const auto task = at.tasks.delivered(0, {.id = "a", .delay = {2h}}, at.now);
        at.tasks.drain(false, at.now);
        CHECK(at.copy(task, copy_result::forbidden).one<order::settle>().by == settlement::requeue);
        CHECK(at.tasks.is_idle());
    }

    TEST_CASE("gives the copy of a task no more time because its rung is missing") {
        office at({.hurries_copies = false});
        const auto task = at.deliver("a");
        at.end(task, verdict::failed);
        at.tasks.give_up(at.now);
        at.copy(task, copy_result::no_rung).copy(task, copy_result::not_kept);
        CHECK(at.one<order::copy>().to == order::copy_place::own_queue);
    }

    TEST_CASE("counts a run as lost whose acknowledgement was too late for a resting channel") {
        office at({.may_lease = false});
        const task_facts nameless{.id = "a", .told = {.noted = 2, .counted = {}}, .is_again = true};
        const auto task = at.tasks.delivered(0, nameless, at.now);
        CHECK(at.after(1h).tells(event::overdue));
        at.end(task);
        at.tasks.settled(task, false, false, at.now);
        at.tasks.delivered(0, nameless, at.now);
        CHECK(at.read().one<order::copy>().to == order::copy_place::failed_queue);
    }

    TEST_CASE("keeps the count of a task that goes back without a copy") {
        office at({.may_lease = false});
        at.deliver("a");
        at.tasks.channel_overdue(0, at.now);
        const auto waiting = at.deliver("a", 0, 1, true);
        at.after(24min).copy(waiting, copy_result::not_kept).end(waiting - 1);
        at.deliver("a", 0, 1, true);
        CHECK(at.one<order::run>().lost_runs == 1);
    }

    TEST_CASE("runs the tasks of a failed batch in turn, also if nobody settles them") {
        office at({.prefetch_count = 2, .batch_wait = 1s});
        const auto first = at.deliver("a");
        const auto second = at.deliver("b");
        CHECK(at.end(first, verdict::failed).one<order::run>().task == first);
        at.tasks.connection_lost(at.now);
        CHECK(at.end(first).one<order::run>().task == second);
    }

    TEST_CASE("hands a batch back whose command exits with a stop code") {
        desk_options how{.prefetch_count = 2, .batch_wait = 1s};
        SUBCASE("with more tasks to come") {}
        SUBCASE("as the last one of --max-tasks") {
            how.task_count_max = 2;
        }
        office at(how);
        const auto first = at.deliver("a");
        at.deliver("b");
        at.end(first, verdict::done_then_drain);
        CHECK_FALSE(at.tasks.takes_tasks());
        CHECK(at.all<order::settle>().empty());
        CHECK(at.all<order::run>().empty());
        REQUIRE(at.all<order::copy>().size() == 2);
        for (const order::copy& each : at.all<order::copy>()) {
            CHECK(each.to == order::copy_place::own_queue);
            CHECK(each.ran_for.has_value());
        }
    }

    TEST_CASE("acknowledges a batch after exit status 0, also if that is a stop code") {
        office at({.prefetch_count = 2, .batch_wait = 1s});
        const auto first = at.deliver("a");
        at.deliver("b");
        at.tasks.ended(first, {.what = verdict::done_then_drain, .exit_status = 0}, at.now);
        CHECK(at.read().all<order::settle>().size() == 2);
        CHECK_FALSE(at.tasks.takes_tasks());
    }

    TEST_CASE("fills no batch beyond the number of tasks that it was told") {
        office at({.channel_count = 2, .prefetch_count = 2, .task_count_max = 3, .batch_wait = 1s});
        const auto first = at.deliver("a");
        at.deliver("b");
        at.deliver("c", 1);
        at.deliver("d", 1);
        CHECK(at.end(first).one<order::run>().batch.empty());
    }

    TEST_CASE("settles the bodies of two channels in two rows") {
        office at({.slot_count = 4,
                   .channel_count = 2,
                   .prefetch_count = 4,
                   .has_commands = false,
                   .weights = {1, 1}});
        const std::vector bodies{at.tasks.pass(0, at.now), at.tasks.pass(1, at.now)};
        at.tasks.written(bodies, at.now);
        CHECK(at.read().all<order::settle_row>().size() == 2);
    }

    TEST_CASE("gives an early task back as soon as it drains") {
        office at;
        at.tasks.delivered(0, {.id = "a", .delay = {500ms}}, at.now);
        at.tasks.drain(false, at.now);
        CHECK(at.read().one<order::copy>().to == order::copy_place::own_queue);
    }

    TEST_CASE("starts a command later that could not be started, but not after a stop") {
        office at;
        const auto task = at.deliver("a");
        at.end(task, verdict::start_again);
        CHECK(at.after(999ms).all<order::run>().empty());
        CHECK(at.after(1ms).all<order::run>().size() == 1);
        at.end(task, verdict::start_again);
        at.tasks.stop(at.now);
        CHECK(at.read().one<order::copy>().to == order::copy_place::own_queue);
    }

    TEST_CASE("does not count it as a failure when a signal was for the worker, too") {
        office at;
        const auto task = at.deliver("a");
        at.tasks.ended(task, {.what = verdict::failed, .died_of_stop = true}, at.now);
        at.read();
        SUBCASE("the worker's came within a second") {
            at.after(900ms);
            at.tasks.stop(at.now);
            CHECK(at.read().one<order::copy>().to == order::copy_place::own_queue);
        }
        SUBCASE("it got none") {
            CHECK(at.after(1s).one<order::copy>().failure.has_value());
        }
    }

    TEST_CASE("awaits the copy of a failed task when it gives up: a second one would run, too") {
        office at;
        const auto task = at.deliver("a");
        at.end(task, verdict::failed);
        at.tasks.give_up(at.now);
        CHECK(at.read().all<order::copy>().empty());
        CHECK(at.copy(task).one<order::settle>().by == settlement::ack);
    }

    TEST_CASE("treats a body that is only passed on like any task when something happens") {
        office at({.slot_count = 3, .prefetch_count = 3, .has_commands = false});
        const std::vector first{at.tasks.pass(0, at.now), at.tasks.pass(0, at.now)};
        const auto second = at.tasks.pass(0, at.now);
        CHECK(at.tasks.pass(0, at.now) == 0); // beyond the prefetch
        at.tasks.written(first, at.now);
        CHECK(at.read().one<order::settle_row>().first == first.front());
        CHECK(at.one<order::settle_row>().count == 2);
        CHECK(at.tasks.busy_count() == 1);
        SUBCASE("there is no room for it") {
            CHECK(at.end(second, verdict::not_now).one<order::copy>().task == second);
        }
        SUBCASE("the worker gives up") {
            at.tasks.give_up(at.now);
            CHECK(at.read().one<order::terminate>().task == second);
            CHECK(at.end(second).one<order::copy>().ran_for.has_value());
        }
        SUBCASE("the connection is lost") {
            at.tasks.connection_lost(at.now);
            CHECK(at.read().one<order::terminate>().task == second);
            CHECK(at.end(second).all<order::settle>().empty());
        }
        CHECK(at.tasks.is_idle());
    }

    TEST_CASE("passes bodies on no faster than the rate") {
        office at({.slot_count = 3, .prefetch_count = 3, .has_commands = false, .rate = {10ms}});
        CHECK(at.tasks.pass(0, at.now) != 0);
        CHECK(at.tasks.pass(0, at.now + 9ms) == 0);
        CHECK(at.tasks.pass(0, at.now + 10ms) != 0);
    }

    TEST_CASE("counts a signal as a failure that comes long after the worker's") {
        office at;
        const auto task = at.deliver("a");
        at.tasks.stop(at.now);
        at.after(2s);
        at.tasks.ended(task, {.what = verdict::failed, .died_of_stop = true}, at.now);
        CHECK(at.read().one<order::copy>().failure.has_value());
    }

    TEST_CASE("runs a task alone before its last chance") {
        office at(with_slots(2));
        const auto other = at.deliver("a");
        const auto worn = at.tasks.delivered(
            1, {.id = "b", .identity = {.id = "b"}, .told = {.noted = 2}, .is_again = true},
            at.now);
        CHECK(at.read().one<order::rest>().channel == 0);
        CHECK(at.end(other).all<order::run>().empty()); // another may be on its way
        at.tasks.channel_is(0, channel_phase::at_rest, at.now);
        CHECK(at.read().one<order::run>().task == worn);
    }
}

} // namespace taskwire::tools::scheduling

#include "scheduler_fixture.hpp"

#include <commands/worker/scheduler/lifecycle.hpp>

#include <doctest/doctest.h>

#include <csignal>
#include <vector>

namespace taskwire::tools::scheduling {

namespace {

using said = lifecycle_event_kind;

/// A scheduler and its lifecycle. The consumer ends only when the test says so.
struct running_worker : fixture {
    explicit running_worker(const lifecycle_options& how = {}, const scheduler_options& rules = {})
        : fixture(rules), life(tasks, how, now) {
        life.on_working(now);
    }

    /// All that the lifecycle has said since the last call, but `draining`.
    std::vector<said> hear() {
        std::vector<said> result;
        while (const auto next = life.next_event())
            if (next->kind != said::draining)
                result.push_back(next->kind);
        read();
        if (tasks.is_idle())
            life.on_idle(now);
        return result;
    }
    std::vector<said> signal(int number = SIGTERM) {
        life.on_signal(number, 128 + number, now);
        return hear();
    }
    /// Advances the clock by `time`, firing each deadline on the way, and returns the events.
    std::vector<said> pass(std::chrono::milliseconds time) {
        const time_point end = now + time;
        while (life.deadline() <= end) {
            now = std::max(now, life.deadline());
            life.on_deadline(reader, now);
        }
        now = end;
        return hear();
    }
    void end_consumer() { tasks.on_unsubscribed(0, now); }

    lifecycle life;
    reader_state reader;
};

} // namespace

TEST_SUITE("lifecycle") {
    TEST_CASE("stops at the first signal, terminates at the second, and dies at the third") {
        running_worker at;
        at.deliver("a");
        CHECK(at.signal() == std::vector{said::stopped});
        CHECK(at.all<action::drain>().size() == 1);
        CHECK(at.pass(24h).empty());
        CHECK(at.life.exit_status() == 0);
        CHECK(at.signal() == std::vector{said::hurried});
        CHECK(at.all<action::terminate>().size() == 1);
        CHECK(at.life.exit_status() == 143);
        CHECK(at.signal() == std::vector{said::die});
    }

    TEST_CASE("a stop during an outage reports a finished task that is not acknowledged") {
        running_worker worker;
        const auto task = worker.deliver("a");
        int expected = 0;
        SUBCASE("it has ended during the outage") {
            worker.tasks.on_disconnected(worker.now);
            worker.end(task).now += 1h;
            expected = 75;
        }
        SUBCASE("its acknowledgement could not be sent") {
            worker.end(task).tasks.on_ack_sent(task, false, false, worker.now);
            worker.tasks.on_disconnected(worker.now);
            expected = 75;
        }
        SUBCASE("it was acknowledged before") {
            worker.end(task).tasks.on_ack_sent(task, true, true, worker.now);
            worker.tasks.on_disconnected(worker.now);
        }
        SUBCASE("it belongs to an earlier outage") {
            worker.tasks.on_disconnected(worker.now);
            worker.end(task).tasks.on_connected({}, worker.now);
            worker.tasks.on_disconnected(worker.now);
        }
        worker.signal();
        for (const task_event& each : worker.all<task_event>())
            worker.life.on_event(each);
        CHECK(worker.life.exit_status() == expected);
    }

    TEST_CASE("gives up its start when its time is over, and says that work is left") {
        fixture at;
        lifecycle life(at.tasks, {.time_max = 1s}, at.now);
        REQUIRE(life.deadline() == at.now + 1s);
        life.on_deadline({}, at.now + 1s);
        CHECK(life.next_event().value_or(lifecycle_event{}).kind == said::time_over);
        CHECK(life.next_event().value_or(lifecycle_event{}).kind == said::abort_start);
        CHECK(life.exit_status() == 75);
    }

    TEST_CASE("with no time at all it starts, and then stops without an error") {
        fixture at;
        lifecycle life(at.tasks, {.time_max = 0s}, at.now);
        CHECK(life.deadline() == at.now + lifecycle::start_time_max);
        life.on_working(at.now + 1s);
        REQUIRE(life.deadline() == at.now + 1s);
        life.on_deadline({}, at.now + 1s);
        CHECK(life.is_stopped());
        CHECK(life.exit_status() == 0);
    }

    TEST_CASE("terminates what runs when the time to drain is over, counted from the first cause") {
        running_worker at({.drain_time_max = 10s});
        at.deliver("a");
        CHECK(at.life.on_error(78, at.now));
        CHECK(at.pass(9s).empty());
        CHECK_FALSE(at.life.on_error(69, at.now));
        CHECK(at.pass(1s) == std::vector{said::drain_time_over});
        CHECK(at.all<action::terminate>().size() == 1);
        CHECK(at.life.exit_status() == 78);
    }

    TEST_CASE("gives the last task that was asked for all of its time") {
        running_worker at({.drain_time_max = 1s}, {.task_count_max = 1});
        at.deliver("a");
        CHECK(at.pass(24h).empty());
    }

    TEST_CASE("waits for a slow reader, and does not blame the broker") {
        running_worker at;
        at.reader.pending = 100;
        at.signal();
        at.end_consumer();
        for (int each = 0; each < 10; ++each) {
            ++at.reader.taken;
            CHECK(at.pass(2s).empty());
        }
        CHECK(at.life.awaits_reader());
        CHECK(at.pass(6s) == std::vector{said::unread});
        CHECK_FALSE(at.life.awaits_reader());
        CHECK(at.life.exit_status() == 75);
    }

    TEST_CASE("gives a reader the time to drain, but no more, also if no task runs") {
        running_worker at({.drain_time_max = 1min});
        at.reader.pending = 100;
        at.signal();
        at.end_consumer();
        CHECK(at.pass(59s).empty());
        CHECK(at.pass(4s) == std::vector{said::unread});
    }

    TEST_CASE("does not wait beyond the time to drain for a reader who is only slow") {
        running_worker at({.drain_time_max = 10s});
        at.reader.pending = 100;
        at.signal();
        at.end_consumer();
        for (int each = 0; each < 9; ++each) {
            ++at.reader.taken;
            CHECK(at.pass(1s).empty());
        }
        ++at.reader.taken;
        CHECK(at.pass(1s) == std::vector{said::unread});
    }

    TEST_CASE("gives a silent broker 8 s from the end of the last task") {
        running_worker at;
        const auto task = at.deliver("a");
        at.signal();
        at.pass(1min);
        at.end(task);
        at.hear();
        CHECK(at.pass(7'999ms).empty());
        CHECK_FALSE(at.life.is_over());
        CHECK(at.pass(1ms) == std::vector{said::silent});
        CHECK(at.life.is_over());
    }

    TEST_CASE("fails for a failed task only if somebody waits for its end") {
        const auto status = [](const lifecycle_options& how, const scheduler_options& rules = {}) {
            running_worker at(how, rules);
            at.life.on_event({.kind = event_kind::over, .end = {task_outcome::failed}});
            return at.life.exit_status();
        };
        CHECK(status({}) == 0);
        CHECK(status({.time_max = 1h}) == 0);
        CHECK(status({.ends_when_empty = true}) == 1);
        CHECK(status({.idle_time_max = 1h}) == 1);
        CHECK(status({}, {.task_count_max = 9}) == 1);
    }

    TEST_CASE("starts a partial batch a second before its time is over") {
        auto options = with_slots(1, 5);
        options.batch_wait = 1min;
        running_worker at({.time_max = 10s}, options);
        at.deliver("a");
        at.answer_polls({0}).now += 9s;
        at.pass(0s);
        CHECK(at.answer_polls({0}).all<action::run>().size() == 1);
    }

    TEST_CASE("under a slow rate it is not idle, but still asks whether the queue is empty") {
        running_worker at({.ends_when_empty = true, .idle_time_max = 10ms}, {.rate = {1h}});
        at.end(at.deliver("a"));
        at.hear();
        CHECK(at.pass(1min) == std::vector{said::ask_if_empty});
    }

    TEST_CASE("works on a task that crosses with its end for lack of work") {
        running_worker at({.idle_time_max = 1s});
        CHECK(at.pass(1s) == std::vector{said::idle_for_long});
        at.deliver("a");
        CHECK(at.all<action::run>().size() == 1);
    }
}

} // namespace taskwire::tools::scheduling

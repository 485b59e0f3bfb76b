#include "office.hpp"

#include <scheduler/shift.hpp>

#include <doctest/doctest.h>

#include <csignal>
#include <vector>

namespace taskwire::tools::scheduling {

namespace {

using said = shift_event::kind;

/// A desk at work in a shift. Its channels end only when the test says so.
struct working_day : office {
    explicit working_day(const shift_options& how = {}, const desk_options& rules = {})
        : office(rules), hours(tasks, how, now) {
        hours.on_working(now);
    }

    /// All that the shift has said since the last call, but `draining`.
    std::vector<said> hear() {
        std::vector<said> result;
        while (const auto next = hours.poll())
            if (next->what != said::draining)
                result.push_back(next->what);
        read();
        if (tasks.is_idle())
            hours.on_idle(now);
        return result;
    }
    std::vector<said> signal(int number = SIGTERM) {
        hours.on_signal(number, 128 + number, now);
        return hear();
    }
    /// From one deadline to the next.
    std::vector<said> pass(std::chrono::milliseconds time) {
        const time_point end = now + time;
        while (hours.deadline() <= end) {
            now = std::max(now, hours.deadline());
            hours.on_deadline(reader, now);
        }
        now = end;
        return hear();
    }
    void end_channel() { tasks.channel_ended(0, false, now); }

    shift hours;
    reader_state reader;
};

} // namespace

TEST_SUITE("a shift") {
    TEST_CASE("stops at the first signal, terminates at the second, and dies at the third") {
        working_day at;
        at.deliver("a");
        CHECK(at.signal() == std::vector{said::stopped});
        CHECK(at.all<order::cancel>().size() == 1);
        CHECK(at.pass(24h).empty());
        CHECK(at.hours.exit_status() == 0);
        CHECK(at.signal() == std::vector{said::hurried});
        CHECK(at.all<order::terminate>().size() == 1);
        CHECK(at.hours.exit_status() == 143);
        CHECK(at.signal() == std::vector{said::die});
    }

    TEST_CASE("gives up its start when its time is over, and says that work is left") {
        office at;
        shift hours(at.tasks, {.time_max = 1s}, at.now);
        REQUIRE(hours.deadline() == at.now + 1s);
        hours.on_deadline({}, at.now + 1s);
        CHECK(hours.poll().value_or(shift_event{}).what == said::time_over);
        CHECK(hours.poll().value_or(shift_event{}).what == said::abort_start);
        CHECK(hours.exit_status() == 75);
    }

    TEST_CASE("with no time at all it starts, and then stops without an error") {
        office at;
        shift hours(at.tasks, {.time_max = 0s}, at.now);
        CHECK(hours.deadline() == at.now + shift::start_time_max);
        hours.on_working(at.now + 1s);
        REQUIRE(hours.deadline() == at.now + 1s);
        hours.on_deadline({}, at.now + 1s);
        CHECK(hours.is_stopped());
        CHECK(hours.exit_status() == 0);
    }

    TEST_CASE("terminates what runs when the time to drain is over, counted from the first cause") {
        working_day at({.drain_time_max = 10s});
        at.deliver("a");
        CHECK(at.hours.on_fault(78, at.now));
        CHECK(at.pass(9s).empty());
        CHECK_FALSE(at.hours.on_fault(69, at.now));
        CHECK(at.pass(1s) == std::vector{said::drain_time_over});
        CHECK(at.all<order::terminate>().size() == 1);
        CHECK(at.hours.exit_status() == 78);
    }

    TEST_CASE("gives the last task that was asked for all of its time") {
        working_day at({.drain_time_max = 1s}, {.task_count_max = 1});
        at.deliver("a");
        CHECK(at.pass(24h).empty());
    }

    TEST_CASE("waits for a slow reader, and does not blame the broker") {
        working_day at;
        at.reader.pending = 100;
        at.signal();
        at.end_channel();
        for (int each = 0; each < 10; ++each) {
            ++at.reader.taken;
            CHECK(at.pass(2s).empty());
        }
        CHECK(at.hours.awaits_reader());
        CHECK(at.pass(6s) == std::vector{said::unread});
        CHECK_FALSE(at.hours.awaits_reader());
        CHECK(at.hours.exit_status() == 75);
    }

    TEST_CASE("gives a reader the time to drain, but no more, also if no task runs") {
        working_day at({.drain_time_max = 1min});
        at.reader.pending = 100;
        at.signal();
        at.end_channel();
        CHECK(at.pass(59s).empty());
        CHECK(at.pass(4s) == std::vector{said::unread});
    }

    TEST_CASE("does not wait beyond the time to drain for a reader who is only slow") {
        working_day at({.drain_time_max = 10s});
        at.reader.pending = 100;
        at.signal();
        at.end_channel();
        for (int each = 0; each < 9; ++each) {
            ++at.reader.taken;
            CHECK(at.pass(1s).empty());
        }
        ++at.reader.taken;
        CHECK(at.pass(1s) == std::vector{said::unread});
    }

    TEST_CASE("gives a silent broker 8 s from the end of the last task") {
        working_day at;
        const auto task = at.deliver("a");
        at.signal();
        at.pass(1min);
        at.end(task);
        at.hear();
        CHECK(at.pass(7'999ms).empty());
        CHECK_FALSE(at.hours.is_over());
        CHECK(at.pass(1ms) == std::vector{said::silent});
        CHECK(at.hours.is_over());
    }

    TEST_CASE("fails for a failed task only if somebody waits for its end") {
        const auto status = [](const shift_options& how, const desk_options& rules = {}) {
            working_day at(how, rules);
            at.hours.on_event({.what = event::over, .end = {task_fate::failed}});
            return at.hours.exit_status();
        };
        CHECK(status({}) == 0);
        CHECK(status({.time_max = 1h}) == 0);
        CHECK(status({.ends_when_empty = true}) == 1);
        CHECK(status({.idle_time_max = 1h}) == 1);
        CHECK(status({}, {.task_count_max = 9}) == 1);
    }

    TEST_CASE("works on a task that crosses with its end for lack of work") {
        working_day at({.idle_time_max = 1s});
        CHECK(at.pass(1s) == std::vector{said::idle_for_long});
        at.deliver("a");
        CHECK(at.all<order::run>().size() == 1);
    }
}

} // namespace taskwire::tools::scheduling

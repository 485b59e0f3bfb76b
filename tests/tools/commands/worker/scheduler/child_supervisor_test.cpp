#include <commands/worker/scheduler/child_supervisor.hpp>

#include <doctest/doctest.h>

#include <array>
#include <string>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;

namespace {

/// A supervisor with a child, whose actions the test reads as words.
struct supervised {
    explicit supervised(std::optional<std::uint64_t> task_count_max = {},
                        std::chrono::milliseconds start_allowance = {})
        : child({.timeout = 5s,
                 .start_timeout = 60s,
                 .exit_timeout = 10s,
                 .task_count_max = task_count_max,
                 .start_allowance = start_allowance}) {
        REQUIRE(call(&child_supervisor::open) == "spawn");
    }

    template <class Input, class... Arguments>
    std::string call(Input input, Arguments... arguments) {
        static constexpr std::array names{"spawn",       "send",      "check", "check_deadlock",
                                          "close_input", "terminate", "end",   "fail_start"};
        (child.*input)(arguments..., now);
        std::string words;
        while (const auto next = child.next_action()) {
            words.append(words.empty() ? "" : " ").append(names.at(next->index()));
            if (const auto* found = std::get_if<child_action::end_run>(&*next))
                end = *found;
            if (const auto* found = std::get_if<child_action::fail_start>(&*next))
                failed_start = *found;
        }
        return words;
    }
    std::string after(std::chrono::milliseconds time) {
        now += time;
        return child.deadline() <= now ? call(&child_supervisor::on_deadline) : "";
    }
    std::string start() { return call(&child_supervisor::start_run); }
    std::string answer() { return call(&child_supervisor::on_answer, true); }
    std::string exit(bool has_read, bool is_success = false) {
        return call(&child_supervisor::on_exit, has_read, is_success);
    }
    void read_after(std::chrono::milliseconds time) {
        REQUIRE(after(time) == "check");
        call(&child_supervisor::on_request_checked, request_state::read);
    }

    child_supervisor child;
    time_point now{1h};
    child_action::end_run end;
    child_action::fail_start failed_start;
};

} // namespace

TEST_CASE("a short task costs a request and nothing else") {
    supervised slot;
    CHECK(slot.start() == "send");
    CHECK(slot.answer() == "end");
    CHECK_FALSE(slot.end.fault);
    CHECK(slot.child.deadline() == never);
}

TEST_CASE("the timeout counts from when the child reads its request") {
    supervised slot;
    slot.start();
    slot.read_after(50s);
    CHECK(slot.after(4999ms) == "check_deadlock");
    slot.call(&child_supervisor::on_deadlock_checked, false);
    CHECK(slot.after(1ms) == "terminate");
    CHECK(slot.answer().empty()); // too late
    CHECK(slot.exit(true) == "end spawn");
    CHECK(slot.end.fault == child_fault::timed_out);
}

TEST_CASE(
    "a child that reads too late is a failed start, even if it reads while it is terminated") {
    supervised slot;
    slot.start();
    CHECK(slot.after(60s) == "check");
    CHECK(slot.call(&child_supervisor::on_request_checked, request_state::unread) == "terminate");
    CHECK(slot.exit(true) == "fail_start");
    CHECK(slot.failed_start.fault == child_fault::start_timed_out);
    CHECK(slot.failed_start.ends_run);
}

TEST_CASE("a child that exits with status 0 while it is idle is started by the next run") {
    supervised slot;
    CHECK(slot.exit(false, true).empty());
    CHECK(slot.child.deadline() == never);
    CHECK(slot.start() == "spawn send");
    CHECK(slot.exit(false, true) == "fail_start");
}

TEST_CASE("failed starts back off, and end the worker sooner if no child has ever worked") {
    supervised slot;
    for (const auto pause : {1s, 2s, 4s}) {
        CHECK(slot.exit(false) == "fail_start");
        CHECK(slot.failed_start.restart_in == pause);
        CHECK(slot.after(pause - 1ms).empty());
        CHECK(slot.after(1ms) == "spawn");
    }
    SUBCASE("never") {
        slot.exit(false);
    }
    SUBCASE("once") {
        slot.start();
        slot.answer();
        CHECK(slot.exit(false) == "spawn");
        for (unsigned count = 1; count < child_supervisor::later_start_count_max; ++count) {
            slot.exit(false);
            CHECK(slot.after(30s) == "spawn");
        }
        slot.exit(false);
    }
    CHECK_FALSE(slot.failed_start.restart_in);
    CHECK(slot.child.deadline() == never);
}

TEST_CASE("the start allowance postpones the timeout until the child's first answer") {
    supervised slot({}, 60s);
    slot.start();
    auto limit = 5s;
    SUBCASE("before it") {
        limit = 64s;
    }
    SUBCASE("after it") {
        slot.answer();
        slot.start();
    }
    slot.read_after(1s);
    CHECK(slot.after(limit - 1ms) == "check_deadlock");
    CHECK(slot.after(1ms) == "terminate");
}

TEST_CASE("a child that has exited does not time out while its processes are ending") {
    supervised slot;
    slot.start();
    slot.read_after(10ms);
    slot.call(&child_supervisor::on_output_closed);
    slot.call(&child_supervisor::on_exiting);
    CHECK(slot.after(10s).empty());
    CHECK(slot.exit(true) == "end spawn");
    CHECK(slot.end.fault == child_fault::exited);
}

TEST_CASE("a slot is failing to start until a child does better") {
    supervised slot;
    slot.after(3s);
    CHECK_FALSE(slot.child.is_failing_to_start(slot.now));
    slot.exit(false);
    CHECK(slot.child.is_failing_to_start(slot.now));
    CHECK(slot.after(1s) == "spawn");
    slot.after(7s);
    CHECK(slot.child.is_failing_to_start(slot.now));
    SUBCASE("it lives much longer") {
        slot.after(1s);
    }
    SUBCASE("it reads a request") {
        slot.start();
        slot.read_after(10ms);
    }
    SUBCASE("it exits with status 0 while it is idle") {
        slot.exit(false, true);
    }
    CHECK_FALSE(slot.child.is_failing_to_start(slot.now));
}

TEST_CASE("a request that an exiting child has not read goes to the next one") {
    supervised slot;
    slot.start();
    slot.answer();
    slot.start();
    CHECK(slot.exit(false) == "spawn send");
    CHECK(slot.exit(true) == "end spawn");
    CHECK(slot.end.fault == child_fault::exited);
}

TEST_CASE("a child is recycled between tasks, and its successor waits for its exit") {
    supervised slot(2);
    slot.start();
    SUBCASE("after its last task") {
        slot.answer();
        slot.start();
    }
    SUBCASE("on request") {
        CHECK(slot.call(&child_supervisor::recycle).empty());
    }
    CHECK(slot.answer() == "end close_input");
    CHECK(slot.start().empty());
    CHECK(slot.after(10s) == "terminate");
    CHECK(slot.exit(false) == "spawn send");
}

TEST_CASE("a deadlock that two checks find is broken by the end of stdin, and the answer counts") {
    supervised slot;
    slot.start();
    slot.read_after(10ms);
    for (const bool is_deadlocked : {true, false, true}) {
        CHECK(slot.after(1s) == "check_deadlock");
        CHECK(slot.call(&child_supervisor::on_deadlock_checked, is_deadlocked).empty());
    }
    CHECK(slot.after(100ms) == "check_deadlock");
    CHECK(slot.call(&child_supervisor::on_deadlock_checked, true) == "close_input");
    CHECK(slot.answer() == "end");
    CHECK_FALSE(slot.end.fault);
    CHECK(slot.exit(false) == "spawn");
}

TEST_CASE("closing ends the child, and starts no other") {
    supervised slot;
    CHECK(slot.call(&child_supervisor::close, false) == "close_input");
    CHECK(slot.call(&child_supervisor::close, true) == "terminate");
    CHECK(slot.exit(false).empty());
    CHECK_FALSE(slot.child.has_child());
    CHECK(slot.child.deadline() == never);
}

} // namespace taskwire::tools::scheduling

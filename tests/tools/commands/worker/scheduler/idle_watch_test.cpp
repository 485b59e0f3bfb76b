#include <commands/worker/scheduler/idle_watch.hpp>

#include <doctest/doctest.h>

#include <vector>

namespace taskwire::tools::scheduling {

TEST_SUITE("an idle watch") {
    using namespace std::chrono_literals;
    using finding = idle_watch::finding;
    constexpr time_point start{1h};

    /// Waits for its next question, and answers that at once. Returns when it was.
    time_point answer(idle_watch & watch, bool is_empty) {
        const time_point now = watch.next_at();
        REQUIRE(watch.look(now) == finding::must_ask);
        watch.on_answer(is_empty, now);
        return now;
    }

    TEST_CASE("sleeps if it has nothing to look for, or the worker has a task") {
        idle_watch aimless(false, std::nullopt);
        aimless.see(true, false, 0, start);
        CHECK(aimless.next_at() == never);
        idle_watch busy(true, 1s);
        busy.see(false, false, 1, start);
        CHECK(busy.next_at() == never);
        CHECK(busy.look(start + 1h) == finding::none);
    }

    TEST_CASE("counts from the end of the last task, also if it never saw that run") {
        idle_watch watch(false, 10s);
        watch.see(true, false, 0, start);
        watch.see(true, false, 1, start + 2s);
        watch.see(true, false, 1, start + 10s);
        CHECK(watch.look(start + 10s) == finding::none);
        CHECK(watch.next_at() == start + 12s);
        CHECK(watch.look(start + 12s) == finding::idle_for_long);
    }

    TEST_CASE("asks twice whether the queue is empty") {
        idle_watch watch(true, std::nullopt);
        watch.see(true, false, 0, start);
        CHECK(watch.look(answer(watch, true)) == finding::none);
        CHECK(watch.look(answer(watch, true)) == finding::empty);
    }

    TEST_CASE("asks ever less often while tasks are left") {
        idle_watch watch(true, std::nullopt);
        watch.see(true, false, 0, start);
        for (const auto since_start : {50ms, 150ms, 350ms, 750ms, 1'550ms, 2'550ms, 3'550ms})
            CHECK(answer(watch, false) == start + since_start);
    }

    TEST_CASE("believes no answer that has crossed with a task") {
        idle_watch watch(true, std::nullopt);
        watch.see(true, false, 0, start);
        REQUIRE(watch.look(start + 50ms) == finding::must_ask);
        watch.see(true, false, 1, start + 60ms);
        watch.on_answer(true, start + 70ms);
        CHECK(watch.look(answer(watch, true)) == finding::none);
    }

    TEST_CASE("gives tasks that the broker has taken back the time to show up") {
        idle_watch watch(true, std::nullopt);
        watch.see(true, false, 0, start);
        const time_point first = answer(watch, true);
        watch.on_taken_back(first);
        CHECK(answer(watch, true) == first + 2s);
        CHECK(watch.look(first + 2s) == finding::none);
    }
}

} // namespace taskwire::tools::scheduling

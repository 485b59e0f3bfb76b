#include <worker/services/waiting_tasks.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::worker {

using namespace std::chrono_literals;

TEST_SUITE("rung") {
    TEST_CASE("tasks that stay too long are told once") {
        rung_watch watch(10s);
        const auto begin = rung_watch::clock::now();
        CHECK_FALSE(watch.on_count(0, begin));
        CHECK_FALSE(watch.on_count(3, begin + 1h));
        CHECK_FALSE(watch.on_count(3, begin + 1h + 4min + 10s));
        CHECK(watch.on_count(5, begin + 1h + 4min + 11s)); // more have come, none has left
        CHECK_FALSE(watch.on_count(5, begin + 2h));
    }

    TEST_CASE("a task that leaves shows that it works") {
        rung_watch watch(10s);
        const auto begin = rung_watch::clock::now();
        for (int minute = 0; minute < 60; ++minute) {
            const std::uint32_t ready = minute % 4 == 3 ? 8 : 9;
            CHECK_FALSE(watch.on_count(ready, begin + std::chrono::minutes(minute)));
        }
    }

    TEST_CASE("tasks are lost with their rung, but not those that have left in time") {
        waiting_tasks waiting;
        const auto begin = waiting_tasks::clock::now();
        waiting.add(begin, begin + 10s);
        waiting.add(begin, begin + 30s);
        waiting.add(begin + 1s, begin + 31s);
        CHECK(waiting.lose_all(begin + 20s) == 2);
        CHECK(waiting.lose_all(begin + 20s) == 0);
    }

    TEST_CASE("failed tasks that are not kept are missing once") {
        kept_tasks kept;
        kept.add();
        kept.add();
        CHECK(kept.on_count(5) == 0); // others were there
        kept.add();
        CHECK(kept.on_count(5) == 1);
        CHECK(kept.on_count(5) == 0);
        kept.add();
        CHECK(kept.on_count(6) == 0);
    }

    TEST_CASE("too few waiting tasks are told once, and not at the first look") {
        waiting_tasks waiting;
        const auto begin = waiting_tasks::clock::now();
        waiting.add(begin, begin + 30s);
        waiting.add(begin + 2s, begin + 32s);
        CHECK_FALSE(waiting.on_count(1, begin + 1s, begin + 3s)); // asked before the second came
        CHECK_FALSE(waiting.on_count(1, begin + 4s, begin + 4s));
        CHECK_FALSE(waiting.on_count(2, begin + 6s, begin + 6s)); // it had no leader
        CHECK_FALSE(waiting.on_count(0, begin + 8s, begin + 8s));
        CHECK(waiting.on_count(0, begin + 11s, begin + 11s));
        CHECK_FALSE(waiting.on_count(0, begin + 12s, begin + 12s));
        CHECK_FALSE(waiting.on_count(0, begin + 40s, begin + 40s));
    }
}

} // namespace taskwire::tools::worker

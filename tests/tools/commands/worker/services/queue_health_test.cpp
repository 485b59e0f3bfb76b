#include <commands/worker/services/queue_health.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::health {

using namespace std::chrono_literals;

TEST_CASE("a queue is judged by what lasts") {
    queue_health queue(10s);
    const queue_health::clock::time_point begin{1h};
    const auto problem_after = [&](queue_counts counts, queue_use first, queue_use second) {
        queue.on_counts(counts, first, begin);
        CHECK(queue.problem(begin + 2s).empty());
        queue.on_counts(counts, second, begin + 10s);
        return queue.problem(begin + 10s);
    };
    SUBCASE("the broker has dropped the consumer") {
        CHECK(problem_after({0, 0}, {true}, {true}) == "reports no consumers");
    }
    SUBCASE("the worker rests") {
        CHECK(problem_after({5, 0}, {}, {}).empty());
    }
    SUBCASE("a slot is idle") {
        CHECK(problem_after({5, 1}, {true, true}, {true, true})
                  .starts_with("has had tasks ready for 10s"));
    }
    SUBCASE("a slot is idle between tasks") {
        CHECK(problem_after({5, 1}, {true, true}, {true, true, 9}).empty());
    }
    SUBCASE("it is away, or the user may not ask") {
        queue.on_asked(begin);
        queue.on_refused(true);
        queue.on_asked(begin + 2s);
        CHECK(queue.problem(begin + 3s) == "does not answer");
        queue.on_refused(false);
        CHECK(queue.problem(begin + 3s).empty());
    }
}

TEST_CASE("a count that cannot be refreshed is unknown") {
    queue_health queue(10s);
    const queue_health::clock::time_point begin{1h};
    queue.on_counts({7, 0}, {true}, begin); // no consumer, as a busy leader may say once
    queue.on_asked(begin + 2s);
    CHECK(queue.ready(begin + 4s) == 7);
    CHECK_FALSE(queue.ready(begin + 5s));
    CHECK(queue.problem(begin + 5s) == "does not answer");
    queue.on_counts({3, 1}, {true}, begin + 9s);
    CHECK(queue.ready(begin + 9s) == 3);
}

} // namespace taskwire::tools::health

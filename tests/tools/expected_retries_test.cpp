#include <worker/services/expected_retries.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::worker {

using namespace std::chrono_literals;

TEST_CASE("a retry that was due during a backlog is awaited") {
    using sample = expected_retries::sample;
    expected_retries retries;
    const expected_retries::time_point due{1h};
    retries.add("a", 2, due);
    retries.add("a", 2, due); // another one with the same id
    CHECK(retries.needs_samples_from() == due - 1s);
    retries.on_sample(sample{5, 10, 11}, due - 1s);
    retries.on_delivery("a", 1); // not that attempt
    retries.on_delivery("a", 2);
    CHECK(retries.held_back_count(due) == 1);

    SUBCASE("but not for ever") {
        retries.on_sample(sample{0, 15, 15}, due + 1s);
        CHECK(retries.give_up(due + 3min) == 0);
        CHECK(retries.give_up(due + 4min) == 1);
    }
    SUBCASE("unless the backlog has ended in time") {
        retries.on_sample(sample{0, 15, 16}, due - 500ms);
    }
    SUBCASE("unless the queue gets another consumer") {
        retries.on_sample(sample{5, 10, 11, true}, due + 1s);
    }
    SUBCASE("unless tasks have left the queue without reaching this worker") {
        retries.on_sample(sample{0, 14, 14}, due + 1s);
    }
    CHECK(retries.held_back_count(due + 1h) == 0);
}

TEST_CASE("a retry that was due while its queue was unavailable is awaited") {
    expected_retries retries;
    const expected_retries::time_point due{1h};
    retries.add("a", 2, due);
    retries.on_sample(std::nullopt, due - 1s);
    retries.on_sample(expected_retries::sample{}, due + 1min);
    CHECK(retries.held_back_count(due + 1min) == 1);
}

} // namespace taskwire::tools::worker

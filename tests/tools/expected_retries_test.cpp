#include <worker/services/expected_retries.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::worker {

using namespace std::chrono_literals;

TEST_CASE("a retry is awaited only if its queue was blocked when it was due, and not for ever") {
    expected_retries retries;
    const expected_retries::time_point due{1h};
    retries.add("a", 2, due);
    retries.add("a", 2, due); // another one with the same id
    retries.add("b", 2, due + 1min);
    retries.on_blocked(due - 2s);
    CHECK(retries.held_back_count() == 0);
    retries.on_blocked(due);
    CHECK(retries.held_back_count() == 2);
    CHECK(retries.watch_from(due + 2s) == due + 59s);

    retries.on_delivery("a", 1); // not that attempt
    retries.on_delivery("a", 2);
    CHECK(retries.held_back_count() == 1);
    CHECK(retries.give_up(due + 3min) == 0);
    CHECK(retries.give_up(due + 1h) == 1);
    CHECK(retries.count() == 1);
}

} // namespace taskwire::tools::worker

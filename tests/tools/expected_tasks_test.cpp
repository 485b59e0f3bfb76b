#include <scheduler/expected_tasks.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;

TEST_CASE("a task that failed is expected back when it is due, but not for ever") {
    expected_tasks tasks;
    const time_point due{1h};
    tasks.add("a", 2, due);
    tasks.add("a", 2, due); // another one with the same id
    tasks.add("b", 2, due + 1min);
    CHECK(tasks.count_late(due) == 0);
    CHECK(tasks.count_late(due + 1s) == 2);
    tasks.on_delivery("a", 1); // not that attempt
    tasks.on_delivery("a", 2);
    CHECK(tasks.count_late(due + 1s) == 1);
    CHECK(tasks.give_up(due + 3min) == 0);
    CHECK(tasks.give_up(due + 4min) == 1);
    CHECK(tasks.count_late(due + 1h) == 1);
}

} // namespace taskwire::tools::scheduling

#include "tools/support/delivered.hpp"

#include <common/task_format/task_parser.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools {

namespace {

std::optional<std::uint64_t> counted(const table& headers, bool redelivered = true) {
    return crash_marks_of(delivered(headers, redelivered)).counted;
}

} // namespace

TEST_SUITE("what a delivery tells of lost runs") {
    TEST_CASE("a quorum queue counts them, a classic one does not") {
        CHECK(counted({{"x-delivery-count", 2}}) == 2);
        CHECK(counted({}) == std::nullopt);
    }

    TEST_CASE("the count of another queue is not this one's") {
        CHECK(counted({{"x-delivery-count", 2}}, false) == 0);
        CHECK(counted({{"x-acquired-count", 2}}, false) == 0);
    }

    // RabbitMQ 4.3 returns a delivery that crosses with basic.cancel like this.
    TEST_CASE("one return without a failure costs nothing, more do") {
        CHECK(counted({{"x-acquired-count", 1}}) == 0);
        CHECK(counted({{"x-acquired-count", 3}}) == 2);
        CHECK(counted({{"x-delivery-count", 1}, {"x-acquired-count", 1}}) == 1);
        CHECK(counted({{"x-delivery-count", 1}, {"x-acquired-count", 2}}) == 1);
    }

    TEST_CASE("a copy tells the earlier ones, and one that comes from a lease has lost a run") {
        CHECK(crash_marks_of(delivered({{"task-crashes", 2}})).noted == 2);
        CHECK(crash_marks_of(delivered({{"task-crashes", 2}, {"task-lease", "l"}})).noted == 3);
    }
}

} // namespace taskwire::tools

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

    TEST_CASE("a dead letter's failures in its source queue are no crashes") {
        const auto marks = [](int failed, int returned, table headers = {}) {
            headers.append("x-death", array{table{{"queue", "source"}, {"reason", "rejected"}}});
            headers.append("x-delivery-count", failed).append("x-acquired-count", returned);
            const crash_marks found = crash_marks_of(delivered(headers, true));
            return std::pair{found.counted.value(), found.needs_copy};
        };
        using result = std::pair<std::uint64_t, bool>;
        CHECK(marks(1, 1) == result{0, false});
        CHECK(marks(21, 21) == result{0, true});
        CHECK(marks(22, 1) == result{1, false}); // it has crashed here
        CHECK(marks(2, 2, {{"task-routing-key", "key"}}) == result{2, false}); // so has its copy
    }

    TEST_CASE("a copy tells the earlier ones, and one that comes from a lease has lost a run") {
        CHECK(crash_marks_of(delivered({{"task-crashes", 2}})).noted == 2);
        CHECK(crash_marks_of(delivered({{"task-crashes", 2}, {"task-lease", "l"}})).noted == 3);
    }
}

} // namespace taskwire::tools

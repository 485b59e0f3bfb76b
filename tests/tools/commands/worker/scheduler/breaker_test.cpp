#include <commands/worker/scheduler/breaker.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

namespace {

using namespace std::chrono_literals;

constexpr time_point begin{};

/// A breaker after so many failures in a row, all at `begin`.
breaker after(int failures, std::uint64_t count_max = 3) {
    breaker result(count_max);
    for (int number = 0; number < failures; ++number)
        CHECK(result.on_failure(begin) == (static_cast<std::uint64_t>(number) + 1 == count_max));
    return result;
}

} // namespace

TEST_SUITE("breaker") {
    TEST_CASE("opens after so many failures in a row") {
        CHECK_FALSE(after(2).is_open());
        CHECK(after(3).is_open());
        breaker mixed = after(2);
        mixed.on_success();
        CHECK_FALSE(mixed.on_failure(begin));
        CHECK_FALSE(mixed.is_open());
    }

    TEST_CASE("running tasks count as if they failed, once one has") {
        CHECK(after(0).run_limit(100, begin) > 0);
        CHECK(after(1).run_limit(1, begin) > 0);
        CHECK(after(1).run_limit(2, begin) == 0);
    }

    TEST_CASE("an open one lets one task begin after each pause") {
        breaker open = after(3);
        CHECK(open.run_limit(0, begin + 999ms) == 0);
        CHECK(open.run_limit(0, begin + 1s) > 0);
        CHECK(open.run_limit(1, begin + 1s) == 0);
        CHECK_FALSE(open.on_failure(begin + 1s)); // it was open
        CHECK(open.run_limit(0, begin + 2s) == 0);
        CHECK(open.run_limit(0, begin + 3s) > 0);
        for (int number = 0; number < 10; ++number)
            open.on_failure(begin);
        CHECK(open.next_at() == begin + 10s);
    }

    TEST_CASE("a success closes it, and the next pause is short again") {
        breaker open = after(9);
        open.on_success();
        CHECK(open.run_limit(7, begin) > 0);
        for (int number = 0; number < 3; ++number)
            open.on_failure(begin);
        CHECK(open.next_at() == begin + 1s);
    }

    TEST_CASE("0 is none") {
        CHECK(after(100, 0).run_limit(5, begin) > 0);
        CHECK_FALSE(after(100, 0).is_open());
    }
}

TEST_CASE("tasks that run for hours do not hold up others when some have failed") {
    using namespace std::chrono_literals;
    breaker one(3);
    const time_point start{1h};
    one.on_failure(start);
    CHECK(one.run_limit(1, start) > 0);
    CHECK(one.run_limit(2, start) == 0);
    REQUIRE(one.run_limit(2, start + breaker::pause_max) > 0);
    one.on_start(3, start + breaker::pause_max);
    CHECK(one.run_limit(3, start + breaker::pause_max) == 0);
    CHECK(one.run_limit(3, start + 2 * breaker::pause_max) > 0);
}

} // namespace taskwire::tools::scheduling

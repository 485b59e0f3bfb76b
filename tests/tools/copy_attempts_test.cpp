#include <scheduler/copy_attempts.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;

namespace {
constexpr time_point start{1h};
} // namespace

TEST_CASE("a copy that is not kept is tried again, after longer and longer pauses") {
    copy_attempts copy(never, never);
    CHECK(copy.is_under_way());
    CHECK(copy.next_at() == never);
    auto now = start;
    for (const auto pause : {1s, 2s, 4s, 8s, 16s, 30s, 30s}) {
        copy.on_failure(now);
        CHECK_FALSE(copy.is_due(now + pause - 1ms));
        CHECK(copy.next_at() == now + pause);
        now += pause;
        REQUIRE(copy.is_due(now));
        copy.begin_next();
    }
}

TEST_CASE("a copy on its way is awaited for longer than new ones are tried") {
    copy_attempts copy(start + 1s, start + 4s);
    CHECK_FALSE(copy.is_over(start + 3s));
    CHECK(copy.is_over(start + 4s));
    copy.on_failure(start + 2s);
    CHECK(copy.is_over(start + 2s));
    CHECK_FALSE(copy.is_due(start + 9s));
}

TEST_CASE("when the worker ends, a copy that waits is tried at once and not for long") {
    copy_attempts copy(never, never);
    for (int i = 0; i < 6; ++i) {
        copy.on_failure(start);
        copy.begin_next();
    }
    copy.on_failure(start);
    copy.shorten(start + 3s, start + 3s);
    CHECK(copy.is_due(start));
    CHECK(copy.is_over(start + 3s));
}

} // namespace taskwire::tools::scheduling

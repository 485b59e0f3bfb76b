#include <doctest/doctest.h>

#include <taskwire/proto/flush_wait.hpp>

namespace taskwire::test {

TEST_CASE("a flush lasts while answers come, and gives up after its timeout without one") {
    using namespace std::chrono_literals;
    constexpr time_point began{1h};
    proto::flush_wait flush{30s};
    flush.add(0, began - 1min);
    CHECK(flush.deadline() == never);
    flush.add(3, began);
    CHECK(flush.deadline() == began + 30s);
    flush.on_outcome(/*is_answer=*/true, began + 29s);
    CHECK(flush.deadline() == began + 59s);

    SUBCASE("neither a timeout nor a second close prolongs it") {
        flush.on_outcome(/*is_answer=*/false, began + 40s);
        flush.add(4, began + 50s);
        CHECK(flush.deadline() == began + 59s);
        CHECK(flush.give_up() == 5);
        flush.on_outcome(/*is_answer=*/false, began + 59s);
    }
    SUBCASE("the last outcome ends it") {
        flush.on_outcome(/*is_answer=*/true, began + 58s);
        flush.on_outcome(/*is_answer=*/true, began + 87s);
    }
    CHECK_FALSE(flush.is_waiting());
    CHECK(flush.deadline() == never);
}

TEST_CASE("the shared time runs only during a flush, and each answer restarts it") {
    using namespace std::chrono_literals;
    constexpr time_point stop{1h};
    proto::shared_flush_time time{27s, /*flush_count=*/1, stop};
    time.on_flush_started(stop + 5s);
    time.on_flush_ended(stop + 7s);
    CHECK(time.deadline() == stop + 27s);
    time.on_flush_ended(stop + 10s);
    time.on_flush_started(stop + 100s);
    CHECK(time.deadline() == stop + 117s);
    time.on_flush_ended(stop + 118s);
    time.on_flush_started(stop + 200s);
    CHECK(time.deadline() == stop + 200s);
    time.on_answer(stop + 200s);
    CHECK(time.deadline() == stop + 227s);
}

} // namespace taskwire::test

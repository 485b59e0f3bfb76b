#include <commands/worker/task.hpp>

#include <doctest/doctest.h>

#include <tools/support/delivered.hpp>

#include <limits>

using namespace taskwire::tools::worker;
using namespace std::chrono_literals;
using taskwire::table;
using taskwire::tools::delay_of;
using taskwire::tools::delivered;

namespace {

const std::chrono::system_clock::time_point now{1'000s + 400us};

std::chrono::milliseconds left_of(const table& headers) {
    return delay_of(delivered(headers), now).time;
}

} // namespace

TEST_CASE("a delayed task tells in its header when it may begin") {
    CHECK(left_of({{"task-not-before", std::int64_t{1'000'500}}}) == 500ms);
    CHECK(left_of({{"task-not-before", std::int64_t{999'000}}}) == -1s);
    CHECK(left_of({{"task-not-before", std::numeric_limits<std::int64_t>::min()}}) < 0s);
}

TEST_CASE("a task is not due in the middle of the last millisecond") {
    CHECK(left_of({{"task-not-before", std::int64_t{1'000'001}}}) == 1ms);
}

TEST_CASE("a task without such a header is due") {
    CHECK(left_of({}) == 0ms);
    CHECK(left_of({{"task-not-before", "tomorrow"}}) == 0ms);
}

TEST_CASE("a task that a policy has sent back early still waits for its time") {
    using namespace taskwire::tools;
    const delay_left left = remaining_delay(23h, delay_note{0s}, retry_queue_exit{24h, 1'000s});
    CHECK(left.time == 23h);
    CHECK(left.note == delay_note{23h});
}

TEST_CASE("a broker whose clock jumps lets no task begin early") {
    using namespace taskwire::tools;
    CHECK(remaining_delay(20s, delay_note{20s, 1'020s}, retry_queue_exit{10s, 1'000s + 1h}).time ==
          20s);
}

TEST_CASE("the wait for a worker counts also if the worker's clock is behind") {
    using namespace taskwire::tools;
    const delay_left first = remaining_delay(1h, delay_note{40s}, retry_queue_exit{10s, 1'000s});
    CHECK(first.time == 40s);
    REQUIRE(first.note == delay_note{40s, 1'041s});
    const delay_note copy = first.note.value().after(10s);
    CHECK(remaining_delay(1h, copy, retry_queue_exit{10s, 1'010s}).time ==
          30s); // it has not waited
    CHECK(remaining_delay(1h, copy, retry_queue_exit{10s, 1'036s}).time == 5s);
    CHECK(remaining_delay(1h, copy, retry_queue_exit{10s, 1'100s}).time <= 0s);
}

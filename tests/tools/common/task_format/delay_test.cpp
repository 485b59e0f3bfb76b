#include <common/task_format/format.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;
using namespace std::chrono_literals;
using kind = delay_step_kind;
using std::chrono::milliseconds;

TEST_CASE("a task that is due waits no longer") {
    CHECK(next_delay_step(0ms) == delay_step{});
    CHECK(next_delay_step(-1h) == delay_step{});
}

TEST_CASE("a task waits in the longest rung that brings it back in time") {
    CHECK(next_delay_step(1ms) == delay_step{kind::pause, 1ms});
    CHECK(next_delay_step(999ms) == delay_step{kind::pause, 999ms});
    CHECK(next_delay_step(1s) == delay_step{kind::retry_queue, 1s});
    CHECK(next_delay_step(9'999ms) == delay_step{kind::retry_queue, 1s});
    CHECK(next_delay_step(10s) == delay_step{kind::retry_queue, 10s});
    CHECK(next_delay_step(59s) == delay_step{kind::retry_queue, 10s});
    CHECK(next_delay_step(1min) == delay_step{kind::retry_queue, 1min});
    CHECK(next_delay_step(10min) == delay_step{kind::retry_queue, 10min});
    CHECK(next_delay_step(5h) == delay_step{kind::retry_queue, 1h});
    CHECK(next_delay_step(23h) == delay_step{kind::retry_queue, 6h});
    CHECK(next_delay_step(24h * 365) == delay_step{kind::retry_queue, 24h});
}

TEST_CASE("any delay ends in time, after few steps") {
    for (const milliseconds delay : {2min + 0ms, 59min + 59s + 999ms, 24h * 30 - 1ms}) {
        milliseconds left = delay;
        int count = 0;
        for (delay_step step = next_delay_step(left); step.kind != kind::none;
             step = next_delay_step(left)) {
            REQUIRE(step.time <= left);
            left -= step.time;
            ++count;
        }
        CHECK(left == 0ms);
        CHECK(count < 70);
    }
}

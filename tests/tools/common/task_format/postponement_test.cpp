#include <common/task_format/format.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;
using namespace std::chrono_literals;
using std::chrono::milliseconds;

namespace {

const std::chrono::system_clock::time_point now{1'000'000s};

task_start delayed_by(milliseconds delay) {
    task_start result;
    result.delay = delay;
    return result;
}

} // namespace

TEST_CASE("an ordinary task begins at once") {
    CHECK(postpone({}, now) == postponement{});
    CHECK(needed_delay_queues({}, now).empty());
}

TEST_CASE("a delay counts from the moment at which a task is published") {
    const auto start = delayed_by(10min);
    CHECK(postpone(start, now) == postponement{1'000'600'000, 10min, 0s});
    CHECK(postpone(start, now + 5s) == postponement{1'000'605'000, 10min, 0s});
    CHECK(postpone(start, now + 1us).not_before_ms == 1'000'600'001);
}

TEST_CASE("a task that is due within a second goes to its queue") {
    CHECK(postpone(delayed_by(999ms), now) == postponement{1'000'000'999, {}, 999ms});
    CHECK(postpone(delayed_by(1s), now) == postponement{1'000'001'000, 1s, 0s});
}

TEST_CASE("a fixed time is the same for all, and the way there gets shorter") {
    task_start start;
    start.at = now + 70s;
    CHECK(postpone(start, now) == postponement{1'000'070'000, 1min});
    CHECK(postpone(start, now + 30s) == postponement{1'000'070'000, 10s});
    CHECK(postpone(start, now + 2h) == postponement{1'000'070'000, {}});
}

TEST_CASE("only the retry queues that a task may need are declared") {
    CHECK(needed_delay_queues(delayed_by(500ms), now).empty());
    CHECK(needed_delay_queues(delayed_by(90s), now) == std::vector<milliseconds>{1s, 10s, 1min});
    CHECK(needed_delay_queues(delayed_by(24h * 30), now).size() == 7);
}

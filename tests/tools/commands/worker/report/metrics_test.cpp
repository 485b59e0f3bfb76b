#include <commands/worker/report/metrics.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::health {

using namespace std::chrono_literals;

TEST_CASE("a label is quoted, and a bucket includes its bound") {
    metrics counts;
    counts.add_queue(R"(a"b\)");
    counts.on_event({.end = {.wall_time = 50ms}, .exit_status = 0});
    const std::string text = counts.render({.tasks = {task_counts{}}});
    CHECK(text.find(R"({queue="a\"b\\",le="0.01"} 0)") != std::string::npos);
    CHECK(text.find(R"(le="0.05"} 1)") != std::string::npos);
}

} // namespace taskwire::tools::health

#include "tools/support/delivered.hpp"

#include <commands/worker/runners/metadata.hpp>
#include <commands/worker/runners/task_environment.hpp>
#include <commands/worker/task.hpp>
#include <common/task_format/task_line.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <ctime>
#include <functional>
#include <limits>
#include <string>

/// The cost of a header must not depend on the number of headers. As in tests/bench/scaling, the
/// measure is the ratio of CPU times, each the lowest of several rounds.
namespace taskwire::tools::worker {

namespace {

/// `count` headers, as many fields in a nested table, and eight times as many lines of history.
delivery task_with_headers(std::size_t count) {
    table headers;
    for (std::size_t each = 0; each < count; ++each)
        headers.append("h" + std::to_string(each), "v");
    const table nested = headers;
    headers.append("nested", nested).append("task-history", std::string(8 * count, '\n'));
    return delivered(headers);
}

/// Under a CPU limit, as in a run of mutations, std::clock advances only once per tick.
double thread_cpu_seconds() {
    timespec time{};
    REQUIRE(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0);
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

double cpu_per_header(std::size_t count, const std::function<void(const delivery&)>& work) {
    const delivery task = task_with_headers(count);
    double least = std::numeric_limits<double>::max();
    for (int round = 0; round < 3; ++round) {
        const double before = thread_cpu_seconds();
        work(task);
        least = std::min(least, thread_cpu_seconds() - before);
    }
    return least / static_cast<double>(count);
}

/// A quadratic cost has a ratio of 32.
void check_linear(const std::function<void(const delivery&)>& work) {
    CHECK(cpu_per_header(8000, work) <= 6 * cpu_per_header(250, work));
}

} // namespace

TEST_CASE("a command's metadata and variables are linear in the headers") {
    check_linear([](const delivery& task) {
        const task_info info = describe_task(task, "id");
        CHECK(metadata_json(info).size() > task_environment(info).size());
    });
}

TEST_CASE("a task's JSON line is linear in the headers") {
    check_linear([](const delivery& task) {
        std::string line;
        append_task_line(line, task);
    });
}

TEST_CASE("the copy of a failed task is linear in the headers") {
    check_linear([](const delivery& task) {
        CHECK(task_copy(task.properties(), failure_note{}, "id", "").properties().headers);
    });
}

} // namespace taskwire::tools::worker

#include <doctest/doctest.h>

#include <taskwire/detail/consuming/retry_pause.hpp>

namespace taskwire::test {
namespace {

using namespace std::chrono_literals;

std::chrono::milliseconds pause_after(int failure_count, const run_options& options = {},
                                      std::string_view counter = "x-delivery-count",
                                      std::chrono::milliseconds pause_max = 1h) {
    const table headers{{counter, failure_count}};
    const spec::basic::deliver method{.redelivered = failure_count > 0};
    const delivery message{{}, method, {{.headers = headers}, {}, {}}};
    return detail::retry_pause(options, detail::delivery_attempt{message}, pause_max);
}

TEST_CASE("with default options, twenty requeues take over ten minutes") {
    std::chrono::milliseconds total{0};
    for (int count = 0; count < 20; ++count) {
        total += pause_after(count);
        CHECK((pause_after(count) == 1s) == (count < 5));
    }
    CHECK(total > 10min);
    CHECK(pause_after(1'000'000) < 1min);
}

TEST_CASE("the pause does not grow beyond what the program has chosen") {
    CHECK(pause_after(10, {.requeue_pause = 2s}) == 2s);
    CHECK(pause_after(10, {.deferred_count_max = 0}) == 1s);
    CHECK(pause_after(10, {}, "x-delivery-count", 15s) == 15s);
    CHECK(pause_after(10, {}, "x-delivery-count", 0s) == 1s);
}

TEST_CASE("requeues without a failure lengthen the pause only with requeue_uncounted") {
    CHECK(pause_after(10, {}, "x-acquired-count") == 1s);
    CHECK(pause_after(10, {.on_throw = on_throw::requeue_uncounted}, "x-acquired-count") == 50s);
}

} // namespace
} // namespace taskwire::test

#include <doctest/doctest.h>

#include <taskwire/detail/consuming/retry_pause.hpp>

namespace taskwire::test {
namespace {

using namespace std::chrono_literals;

/// The handler fails `handler_time` after the delivery.
duration pause_after(int failure_count, const run_options& options = {},
                     std::string_view counter = "x-delivery-count",
                     const detail::retry_limits& limits = {}, duration handler_time = 0s) {
    const table headers{{counter, failure_count}};
    const spec::basic::deliver method{.redelivered = failure_count > 0};
    const detail::delivery_attempt attempt{delivery{{}, method, {{.headers = headers}, {}, {}}}};
    const auto now = attempt.received_at + handler_time;
    return detail::earliest_requeue(options, attempt, limits, now) - now;
}

TEST_CASE("with default options, twenty requeues take over ten minutes") {
    duration total{0};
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
    CHECK(pause_after(10, {}, "x-delivery-count", {.consumer_timeout = 30s}) == 15s);
    CHECK(pause_after(10, {}, "x-delivery-count", {.may_be_quorum = false}) == 1s);
}

TEST_CASE("the handler's time counts against a grown pause, but not against requeue_pause") {
    CHECK(pause_after(10, {}, "x-delivery-count", {}, 12s) == 38s);
    CHECK(pause_after(5, {}, "x-delivery-count", {}, 12s) == 8s);
    CHECK(pause_after(10, {}, "x-delivery-count", {.consumer_timeout = 30s}, 12s) == 3s);
    CHECK(pause_after(10, {}, "x-delivery-count", {}, 5min) == 1s);
    CHECK(pause_after(0, {.requeue_pause = 1min}, "", {.consumer_timeout = 30s}, 12s) == 1min);
}

TEST_CASE("requeues without a failure lengthen the pause only with requeue_uncounted") {
    CHECK(pause_after(10, {}, "x-acquired-count") == 1s);
    CHECK(pause_after(10, {.on_throw = on_throw::requeue_uncounted}, "x-acquired-count") == 50s);
}

} // namespace
} // namespace taskwire::test

#include <utility>

#include <doctest/doctest.h>

#include <taskwire/detail/handlers/retry_plan.hpp>

namespace taskwire::test {
namespace {

using namespace std::chrono_literals;

/// The handler fails `handler_time` after the delivery.
duration pause_after(int failure_count, const run_options& options = {},
                     std::string_view counter = "x-delivery-count",
                     const detail::retry_limits& limits = {}, duration handler_time = 0s) {
    const table headers{{counter, failure_count}};
    const spec::basic::deliver method{.redelivered = failure_count > 0};
    const delivery message{{}, method, {{.headers = headers}, {}, {}}};
    const auto now = detail::arrival_of(message) + handler_time;
    return detail::earliest_requeue(options, message, limits, now) - now;
}

TEST_CASE("with default options, the fifteen attempts of a message span eight minutes") {
    duration total{0};
    for (int count = 0; count < 14; ++count) {
        total += pause_after(count);
        CHECK((pause_after(count) == 1s) == (count < 3));
    }
    CHECK(total >= 8min);
    CHECK(pause_after(1'000'000) < 1min);
}

TEST_CASE("a longer requeue_pause never shortens a pause") {
    for (int count = 0; count < 20; ++count) {
        duration shorter{0};
        for (const auto pause : {0ms, 10ms, 999ms, 1'000ms, 1'001ms, 2'000ms, 49'000ms, 90'000ms}) {
            const auto longer = pause_after(count, {.requeue_pause = pause});
            CHECK(longer >= pause);
            CHECK(std::exchange(shorter, longer) <= longer);
        }
    }
    CHECK(pause_after(10, {.requeue_pause = 2s}) == 50s);
    CHECK(pause_after(10, {.requeue_pause = 10ms}) == 500ms);
}

TEST_CASE("the pause grows only where a limit counts, and within a timeout") {
    CHECK(pause_after(10, {}, "x-delivery-count", {.consumer_timeout = 30s}) == 15s);
    CHECK(pause_after(10, {}, "x-delivery-count", {.may_be_quorum = false}) == 1s);
}

TEST_CASE("the handler's time counts against a grown pause, but not against requeue_pause") {
    CHECK(pause_after(10, {}, "x-delivery-count", {}, 12s) == 38s);
    CHECK(pause_after(3, {}, "x-delivery-count", {}, 12s) == 8s);
    CHECK(pause_after(10, {}, "x-delivery-count", {.consumer_timeout = 30s}, 12s) == 3s);
    CHECK(pause_after(10, {}, "x-delivery-count", {}, 5min) == 1s);
    CHECK(pause_after(0, {.requeue_pause = 1min}, "", {.consumer_timeout = 30s}, 12s) == 1min);
}

TEST_CASE("requeues without a failure lengthen the pause only with requeue_uncounted") {
    CHECK(pause_after(10, {}, "x-acquired-count") == 1s);
    CHECK(pause_after(10, {.on_throw = on_throw::requeue_uncounted}, "x-acquired-count") == 50s);
}

TEST_CASE("a failed delivery is back after half of the timeout, which is 30 minutes by default") {
    const delivery message;
    CHECK(detail::latest_requeue(message, {}) - detail::arrival_of(message) == 15min);
    CHECK(detail::latest_requeue(message, {.consumer_timeout = 2h}) - detail::arrival_of(message) ==
          1h);
}

using detail::failure_action;
using detail::plan_failure;

TEST_CASE("a message is requeued, unless that would lose it or its place") {
    CHECK(plan_failure({}, {.failure_count = 1'000}) == failure_action::requeue);
    CHECK(plan_failure({}, {.cannot_requeue = true}) == failure_action::retry_in_place);
    CHECK(plan_failure({}, {.is_stream = true}) == failure_action::retry_in_place);
    CHECK(plan_failure({}, {.failure_count = 1'000, .needs_order = true}) ==
          failure_action::retry_in_place);
    CHECK(plan_failure({}, {.is_no_ack = true, .needs_order = true}) == failure_action::skip);
    CHECK(plan_failure({.on_throw = on_throw::reject}, {.needs_order = true}) ==
          failure_action::reject);
    CHECK(plan_failure({.on_throw = on_throw::reject}, {.is_stream = true}) ==
          failure_action::skip);
}

TEST_CASE("a message that is given up goes where somebody can find it") {
    detail::declared_queue dead_lettering;
    dead_lettering.has_dead_letter_exchange = true;
    for (const bool is_permanent : {false, true}) {
        const auto last_action = [&](detail::failure_facts facts,
                                     on_throw choice = on_throw::requeue) {
            const run_options options{.on_throw = choice, .attempts_max = 3};
            facts.failure_count = 2;
            CHECK(plan_failure(options, facts) == failure_action::retry_in_place);
            facts.failure_count = is_permanent ? 1 : 3;
            facts.is_permanent = is_permanent;
            return plan_failure(options, facts);
        };
        CHECK(last_action({}) == failure_action::move_to_failed_queue);
        CHECK(last_action({}, on_throw::reject) == failure_action::reject);
        CHECK(last_action({.declared = dead_lettering}) == failure_action::reject);
        CHECK(last_action({.is_no_ack = true, .declared = dead_lettering}) ==
              failure_action::move_to_failed_queue);
        CHECK(last_action({.is_temporary_queue = true}) == failure_action::reject);
        CHECK(last_action({.is_temporary_queue = true, .names_failed_queue = true}) ==
              failure_action::move_to_failed_queue);
        CHECK(last_action({.is_stream = true}) == failure_action::skip);
    }
}

TEST_CASE("retries in place end where a declared quorum queue would have ended them") {
    const auto attempts = [](std::optional<std::int64_t> limit, bool has_dead_letter_exchange,
                             bool may_be_quorum = true, on_throw choice = on_throw::requeue) {
        detail::failure_facts facts{.needs_order = true, .has_free_requeue = true};
        facts.declared.delivery_limit = limit;
        facts.declared.has_dead_letter_exchange = has_dead_letter_exchange;
        facts.declared.may_be_quorum = may_be_quorum;
        while (facts.failure_count < 100 &&
               plan_failure({.on_throw = choice}, facts) == failure_action::retry_in_place)
            ++facts.failure_count;
        return facts.failure_count;
    };
    CHECK(attempts(5, false) == 5);
    CHECK(attempts(0, true) == 1);
    CHECK(attempts({}, true) == 20);
    CHECK(attempts({}, false) == 100);
    CHECK(attempts(-1, true) == 100);
    CHECK(attempts({}, true, false) == 100);
    CHECK(attempts(5, true, true, on_throw::requeue_uncounted) == 100);
}

} // namespace
} // namespace taskwire::test

#include <commands/worker/scheduler/retry_policy.hpp>
#include <queues/broker/retry_delays.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::scheduling {

namespace {

using namespace std::chrono_literals;

retry_policy parsed(const std::string& text) {
    retry_policy rules;
    CHECK_NOTHROW(rules.delays = parse_retry_delays(text).value());
    return rules;
}

failure_action after(const retry_policy& rules, const failed_run& run) {
    return rules.decide(run).action;
}

std::chrono::milliseconds delay_after(const retry_policy& rules, std::uint64_t attempt) {
    const auto next = rules.decide({.attempt = attempt, .exit_status = 1});
    CHECK(next.action == failure_action::retry);
    return next.delay;
}

} // namespace

TEST_SUITE("retry_policy") {
    TEST_CASE("each failure waits longer; after the last delay the task has failed") {
        const retry_policy rules;
        CHECK(rules.attempt_limit() == 6);
        CHECK(delay_after(rules, 1) == 1s);
        CHECK(delay_after(rules, 2) == 10s);
        CHECK(delay_after(rules, 5) == 1h);
        CHECK(after(rules, {.attempt = 6, .exit_status = 1}) == failure_action::keep);
        CHECK(after(rules, {.attempt = 700, .exit_status = 1}) == failure_action::keep);
    }

    TEST_CASE("a star repeats the last delay, for ever or as often as allowed") {
        retry_policy rules = parsed("1s,5s*");
        CHECK_FALSE(rules.attempt_limit().has_value());
        CHECK(delay_after(rules, 1) == 1s);
        CHECK(delay_after(rules, 2) == 5s);
        CHECK(delay_after(rules, 1'000'000) == 5s);
        rules.attempt_count_max = 4;
        CHECK(delay_after(rules, 3) == 5s);
        CHECK(after(rules, {.attempt = 4}) == failure_action::keep);
    }

    TEST_CASE("no retries") {
        const retry_policy rules = parsed("none");
        CHECK(rules.attempt_limit() == 1);
        CHECK(after(rules, {.attempt = 1}) == failure_action::keep);
    }

    TEST_CASE("fewer attempts than delays, but not more") {
        retry_policy rules;
        rules.attempt_count_max = 2;
        CHECK(rules.attempt_limit() == 2);
        CHECK(after(rules, {.attempt = 2}) == failure_action::keep);
        rules.attempt_count_max = 99;
        CHECK(rules.attempt_limit() == 6);
    }

    TEST_CASE("what cannot succeed is not tried again") {
        retry_policy rules;
        CHECK(after(rules, {.exit_status = 65}) == failure_action::keep);
        CHECK(after(rules, {.exit_status = 64}) == failure_action::retry);
        CHECK(after(rules, {.exit_status = {}}) == failure_action::retry);
        CHECK(after(rules, {.exit_status = 126, .may_succeed = false}) == failure_action::keep);
        rules.final_statuses = exit_statuses{}.set(3);
        CHECK(after(rules, {.exit_status = 3}) == failure_action::keep);
        CHECK(after(rules, {.exit_status = 65}) == failure_action::retry);
    }

    TEST_CASE("a task that has taken its workers down is worn out") {
        const retry_policy rules;
        CHECK_FALSE(rules.is_worn_out(2));
        CHECK(rules.is_worn_out(3));
        CHECK(after(rules, {.lost_runs = 2}) == failure_action::retry);
        CHECK(after(rules, {.lost_runs = 3}) == failure_action::keep);
    }

    TEST_CASE("the end is a choice") {
        retry_policy rules = parsed("none");
        rules.at_end = failure_action::drop;
        CHECK(after(rules, {}) == failure_action::drop);
        rules.at_end = failure_action::stop;
        CHECK(after(rules, {}) == failure_action::stop);
    }

    TEST_CASE("jitter only shortens, and not below a millisecond") {
        retry_policy rules;
        std::chrono::milliseconds least = 10s;
        std::chrono::milliseconds most = 0s;
        for (std::size_t lot = 0; lot < 5'000; ++lot) {
            least = std::min(least, rules.add_jitter(10s, lot));
            most = std::max(most, rules.add_jitter(10s, lot));
        }
        CHECK(least == 9s);
        CHECK(most == 10s);
        rules.jitter_percent = 100;
        CHECK(rules.add_jitter(1ms, 1) == 1ms);
        rules.jitter_percent = 0;
        CHECK(rules.add_jitter(10s, 4'711) == 10s);
    }
}

TEST_SUITE("delays") {
    TEST_CASE("a list") {
        CHECK(parsed("250ms,3").delays.times == std::vector<std::chrono::milliseconds>{250ms, 3s});
        CHECK_FALSE(parsed("3").delays.repeats_last);
        CHECK(parsed("none").delays.times.empty());
    }

    TEST_CASE("nonsense is refused and changes nothing") {
        retry_policy rules;
        for (const char* text : {"", "*", "none*", "1s,", ",1s", "1s*,2s", "0", "1s,,2s", "x"}) {
            CAPTURE(text);
            const auto delays = parse_retry_delays(text);
            CHECK_FALSE(delays.has_value());
            rules.delays = delays.value_or(rules.delays);
        }
        CHECK(parse_retry_delays("50h,1200h").error_or("") ==
              "'1200h' is longer than the broker's maximum delay of 49d17h");
        CHECK(rules.delays.times == retry_delays{}.times);
    }
}

} // namespace taskwire::tools::scheduling

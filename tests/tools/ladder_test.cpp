#include <broker/retry_delays.hpp>
#include <scheduler/ladder.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::scheduling {

namespace {

using namespace std::chrono_literals;

ladder parsed(const std::string& text) {
    ladder rules;
    CHECK(parse_retry_delays(text, rules.delays) == "");
    return rules;
}

next_step after(const ladder& rules, const failed_run& run) {
    return rules.decide(run).what;
}

std::chrono::milliseconds delay_after(const ladder& rules, std::uint64_t attempt) {
    const auto next = rules.decide({.attempt = attempt, .exit_status = 1});
    CHECK(next.what == next_step::retry);
    return next.delay;
}

} // namespace

TEST_SUITE("ladder") {
    TEST_CASE("each failure waits longer; after the last delay the task has failed") {
        const ladder rules;
        CHECK(rules.attempt_limit() == 6);
        CHECK(delay_after(rules, 1) == 1s);
        CHECK(delay_after(rules, 2) == 10s);
        CHECK(delay_after(rules, 5) == 1h);
        CHECK(after(rules, {.attempt = 6, .exit_status = 1}) == next_step::keep);
        CHECK(after(rules, {.attempt = 700, .exit_status = 1}) == next_step::keep);
    }

    TEST_CASE("a star repeats the last delay, for ever or as often as allowed") {
        ladder rules = parsed("1s,5s*");
        CHECK_FALSE(rules.attempt_limit().has_value());
        CHECK(delay_after(rules, 1) == 1s);
        CHECK(delay_after(rules, 2) == 5s);
        CHECK(delay_after(rules, 1'000'000) == 5s);
        rules.attempt_count_max = 4;
        CHECK(delay_after(rules, 3) == 5s);
        CHECK(after(rules, {.attempt = 4}) == next_step::keep);
    }

    TEST_CASE("no retries") {
        const ladder rules = parsed("none");
        CHECK(rules.attempt_limit() == 1);
        CHECK(after(rules, {.attempt = 1}) == next_step::keep);
    }

    TEST_CASE("fewer attempts than delays, but not more") {
        ladder rules;
        rules.attempt_count_max = 2;
        CHECK(rules.attempt_limit() == 2);
        CHECK(after(rules, {.attempt = 2}) == next_step::keep);
        rules.attempt_count_max = 99;
        CHECK(rules.attempt_limit() == 6);
    }

    TEST_CASE("what cannot succeed is not tried again") {
        ladder rules;
        CHECK(after(rules, {.exit_status = 65}) == next_step::keep);
        CHECK(after(rules, {.exit_status = 64}) == next_step::retry);
        CHECK(after(rules, {.exit_status = {}}) == next_step::retry);
        CHECK(after(rules, {.exit_status = 126, .may_succeed = false}) == next_step::keep);
        rules.final_statuses = exit_statuses{}.set(3);
        CHECK(after(rules, {.exit_status = 3}) == next_step::keep);
        CHECK(after(rules, {.exit_status = 65}) == next_step::retry);
    }

    TEST_CASE("a task that has taken its workers down is worn out") {
        const ladder rules;
        CHECK_FALSE(rules.is_worn_out(2));
        CHECK(rules.is_worn_out(3));
        CHECK(after(rules, {.lost_runs = 2}) == next_step::retry);
        CHECK(after(rules, {.lost_runs = 3}) == next_step::keep);
    }

    TEST_CASE("the end is a choice") {
        ladder rules = parsed("none");
        rules.at_end = next_step::drop;
        CHECK(after(rules, {}) == next_step::drop);
        rules.at_end = next_step::stop;
        CHECK(after(rules, {}) == next_step::stop);
    }

    TEST_CASE("jitter only shortens, and not below a millisecond") {
        ladder rules;
        std::chrono::milliseconds least = 10s;
        std::chrono::milliseconds most = 0s;
        for (std::size_t lot = 0; lot < 5'000; ++lot) {
            least = std::min(least, rules.spread(10s, lot));
            most = std::max(most, rules.spread(10s, lot));
        }
        CHECK(least == 9s);
        CHECK(most == 10s);
        rules.jitter_percent = 100;
        CHECK(rules.spread(1ms, 1) == 1ms);
        rules.jitter_percent = 0;
        CHECK(rules.spread(10s, 4'711) == 10s);
    }
}

TEST_SUITE("delays") {
    TEST_CASE("a list") {
        CHECK(parsed("250ms,3").delays.times == std::vector<std::chrono::milliseconds>{250ms, 3s});
        CHECK_FALSE(parsed("3").delays.repeats_last);
        CHECK(parsed("none").delays.times.empty());
    }

    TEST_CASE("nonsense is refused and changes nothing") {
        ladder rules;
        for (const char* text : {"", "*", "none*", "1s,", ",1s", "1s*,2s", "0", "1s,,2s", "x"}) {
            CAPTURE(text);
            CHECK_FALSE(parse_retry_delays(text, rules.delays).empty());
        }
        CHECK(parse_retry_delays("50h,1200h", rules.delays) ==
              "'1200h' is longer than a broker can wait, which is 49d17h");
        CHECK(rules.delays.times == retry_delays{}.times);
    }
}

} // namespace taskwire::tools::scheduling

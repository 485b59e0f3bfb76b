#include <schedule/clock_offset.hpp>
#include <schedule/planner.hpp>

#include <doctest/doctest.h>

#include <algorithm>

namespace taskwire::tools::schedule {
namespace {

using run_times = std::vector<std::int64_t>;

instant second(std::int64_t count) {
    return instant{std::chrono::seconds{count}};
}

entry every_ten_seconds(std::string_view body = "") {
    return parse_entry("@every 10s", {}, "q", body);
}

planner started_at(std::int64_t now, std::size_t catch_up = 1) {
    planner result(catch_up);
    result.set_entries({every_ten_seconds()}, second(now), true);
    result.on_connected(second(now));
    return result;
}

/// A history in which `first` has published the run at 110.
struct shared_history {
    shared_history() { REQUIRE(take_turn(first, 110) == run_times{110}); }

    /// Returns the confirmed runs; the queue has `room` for so many of each entry.
    run_times take_turn(planner& scheduler, std::int64_t now, std::size_t room = SIZE_MAX) {
        last = scheduler.plan(shared, second(now));
        run_times result;
        for (entry_plan& each : last.entries)
            for (; each.confirmed < std::min(room, each.runs.size()); ++each.confirmed)
                result.push_back(each.runs[each.confirmed].time_since_epoch().count());
        scheduler.record(last, shared);
        scheduler.commit(last);
        return result;
    }

    skipped_runs skipped() const { return last.entries.at(0).skipped.value_or(skipped_runs{}); }

    history shared;
    turn_plan last;
    planner first = started_at(100);
};

TEST_CASE_FIXTURE(shared_history, "no turn is needed between runs") {
    CHECK_FALSE(first.needs_turn(second(119)));
    CHECK(first.needs_turn(second(120)));
}

TEST_CASE_FIXTURE(shared_history, "an outage is caught up and reported once") {
    run_times expected;
    SUBCASE("none") {}
    SUBCASE("last") {
        expected = {150};
    }
    planner restarted = started_at(155, expected.size());
    CHECK(take_turn(restarted, 155) == expected);
    CHECK(skipped().first == second(120));
    CHECK(skipped().last == second(expected.empty() ? 150 : 140));
    CHECK(skipped().count == 4 - expected.size());
    planner other = started_at(156, expected.size());
    CHECK(take_turn(other, 156).empty());
    CHECK(skipped().count == 0);
}

TEST_CASE_FIXTURE(shared_history, "catching up on all runs has a limit") {
    planner restarted = started_at(1'000'000'000, catch_up_max);
    const run_times runs = take_turn(restarted, 1'000'000'000);
    REQUIRE(runs.size() == 1000);
    CHECK(runs.front() == 999'990'010);
    CHECK(skipped().last == second(999'990'000));
}

TEST_CASE_FIXTURE(shared_history, "an outage before an entry's first run is caught up") {
    shared = {};
    planner early = started_at(201);
    CHECK(take_turn(early, 201).empty());
    planner restarted = started_at(215);
    CHECK(take_turn(restarted, 215) == run_times{210});
}

TEST_CASE_FIXTURE(shared_history, "a scheduler that waited for its turn skips nothing") {
    planner newcomer = started_at(145);
    CHECK(take_turn(newcomer, 145) == run_times{140});
    CHECK(take_turn(first, 145) == run_times{120, 130});
}

TEST_CASE_FIXTURE(shared_history, "runs that were not confirmed stay due") {
    CHECK(take_turn(first, 140, 1) == run_times{120});
    CHECK(take_turn(first, 141) == run_times{130, 140});
    CHECK(shared.encode() == "3\n" + every_ten_seconds().key + " 100 140\n");
}

TEST_CASE_FIXTURE(shared_history, "a reload keeps old entries, and starts new ones from now") {
    first.set_entries({every_ten_seconds(), every_ten_seconds("new")}, second(125), false);
    CHECK(take_turn(first, 125) == run_times{120});
    CHECK(take_turn(first, 130) == run_times{130, 130});
}

TEST_CASE_FIXTURE(shared_history, "a clock that is ahead silences nobody, and can be corrected") {
    planner ahead = started_at(5000, catch_up_max);
    CHECK(take_turn(ahead, 5000).back() == 5000);
    CHECK(take_turn(first, 120) == run_times{120});
    CHECK(last.other_clock == second(5000));
    CHECK(take_turn(ahead, 130) == run_times{130});
    CHECK(take_turn(first, 130).empty());
}

TEST_CASE_FIXTURE(shared_history, "a clock that is corrected in the first turn is no outage") {
    for (const std::int64_t wrong : {15, 145, 5000}) {
        shared = {};
        planner started = started_at(wrong);
        started.on_clock_corrected(second(115) - second(wrong));
        CHECK(take_turn(started, 115).empty());
        CHECK(skipped().count == 0);
        CHECK(take_turn(started, 130) == run_times{120, 130});
    }
}

TEST_CASE("the offset changes only if the broker's time disproves it") {
    const auto offset = [](int before, int after, int current) {
        return clock_offset({second(before), second(100), second(after)},
                            std::chrono::seconds{current})
            .count();
    };
    CHECK(offset(105, 105, 0) == 0);
    CHECK(offset(40, 900, 0) == 0);
    CHECK(offset(130, 132, 0) == -32);
    CHECK(offset(130, 130, -32) == -32);
    CHECK(offset(70, 70, 0) == 30);
    CHECK(offset(101, 101, 30) == 0);
}

TEST_CASE_FIXTURE(shared_history, "the history forgets the oldest of too many other entries") {
    for (int number = 1000; number <= 6000; ++number)
        shared.ranges[std::to_string(number)] = {{second(0), second(number)}};
    take_turn(first, 120);
    CHECK(shared.ranges.size() == 5001);
    CHECK_FALSE(shared.ranges.contains("1000"));
}

} // namespace
} // namespace taskwire::tools::schedule

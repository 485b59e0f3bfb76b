#include <commands/schedule/clock_offset.hpp>
#include <commands/schedule/planner.hpp>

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

std::vector<entry> file_of(std::string_view text) {
    std::vector<std::string> warnings;
    return parse_crontab(text, "file", {}, warnings).entries;
}

planner started_with(std::string_view file, std::int64_t now) {
    planner result(catch_up_max);
    result.set_entries(file_of(file), second(now), true);
    result.on_connected(second(now));
    return result;
}

/// A history in which `first` has published the run at 110.
struct shared_history {
    shared_history() { REQUIRE(take_turn(first, 110) == run_times{110}); }

    /// Returns the confirmed runs. The queue accepts at most `room` runs of each entry.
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

    /// Replaces `first`, and takes a turn.
    run_times restart(std::string_view file, std::int64_t now) {
        first = started_with(file, now);
        return take_turn(first, now);
    }

    run_times reload(std::string_view file, std::int64_t now) {
        first.set_entries(file_of(file), second(now), false);
        return take_turn(first, now);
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

TEST_CASE_FIXTURE(shared_history, "a name has one run for each time, whatever the body") {
    CHECK(restart("a: @every 10s q old", 115).empty());
    planner edited = started_with("a: @every 10s q new", 125);
    CHECK(take_turn(edited, 125) == run_times{120});
    CHECK(take_turn(first, 130) == run_times{130});
    CHECK(take_turn(edited, 140) == run_times{140});
    CHECK(restart("a: @every 10s q old", 145).empty());
}

TEST_CASE_FIXTURE(shared_history, "adding or removing a name neither repeats nor misses a run") {
    CHECK(restart("a: @every 10s q", 125) == run_times{120});
    CHECK(restart("@every 10s q", 135) == run_times{130});
    CHECK(reload("a: @every 10s q", 145) == run_times{140});
    CHECK(reload("@every 10s q", 155) == run_times{150});
    CHECK(restart("a: @every 10s q", 156).empty());
    CHECK(restart("a: @every 10s q edited", 165) == run_times{160});
}

TEST_CASE_FIXTURE(shared_history, "entries that differ only in their names both run") {
    const std::string_view twins = "a: @every 10s q x\nb: @every 10s q x";
    CHECK(restart(twins, 115).empty());
    CHECK(restart("a: @every 10s q x", 125) == run_times{120});
    CHECK(restart("b: @every 10s q x", 125) == run_times{120});
    CHECK(restart(twins, 135) == run_times{130, 130});
}

TEST_CASE_FIXTURE(shared_history, "changing the times starts no catch-up") {
    CHECK(restart("a: @every 100s q", 115).empty());
    planner slower = started_with("a: @every 7s q", 190);
    CHECK(restart("a: @every 7s q", 191).empty());
    CHECK(take_turn(slower, 192).empty());
    CHECK(restart("a: @every 7s q", 197) == run_times{196});
    CHECK(restart("a: @every 100s q", 201).empty());
    CHECK(reload("a: @every 20s q", 290).empty());
    CHECK(reload("a: @every 50s q", 300) == run_times{300}); // due by the old times, too
}

TEST_CASE_FIXTURE(shared_history, "while a deploy changes the times, either version can catch up") {
    CHECK(restart("a: @every 10s q", 115).empty());
    planner canary = started_with("a: @every 25s q", 116);
    CHECK(take_turn(canary, 116).empty());
    CHECK(take_turn(first, 120) == run_times{120});
    SUBCASE("old") {
        CHECK(restart("a: @every 10s q", 131) == run_times{130});
    }
    SUBCASE("new") {
        CHECK(restart("a: @every 25s q", 131) == run_times{125});
    }
}

TEST_CASE_FIXTURE(shared_history, "an entry that a reload has removed starts from now") {
    CHECK(reload("", 115).empty());
    CHECK_FALSE(first.needs_turn(second(155)));
    CHECK(restart("@every 10s q", 155).empty());
    CHECK(reload("", 156).empty());
    CHECK(restart("a: @every 10s q", 175).empty());
    CHECK(reload("", 176).empty());
    CHECK(restart("a: @every 10s q", 195).empty());
    CHECK(restart("a: @every 10s q", 205) == run_times{200});
}

TEST_CASE_FIXTURE(shared_history, "an entry that another scheduler still runs is not removed") {
    planner other = started_at(111);
    CHECK(take_turn(other, 111).empty());
    CHECK(reload("", 115).empty());
    CHECK(take_turn(other, 120) == run_times{120});
    CHECK(restart("@every 10s q", 135) == run_times{130});
}

TEST_CASE_FIXTURE(shared_history, "runs are ordered by time and line, one of an entry at a time") {
    first = started_with("@every 3s q a\n@every 2s q b\n@every 6s q c", 120);
    take_turn(first, 126);
    std::string order;
    for (const auto& batch : last.batches()) {
        for (const planned_run& run : batch)
            order += last.entries[run.entry_index].source->body;
        order += ' ';
    }
    CHECK(order == "ba ba bc ");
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

TEST_CASE("a step of the clock asks for a reading that starts after it") {
    const auto steady = [](int count) {
        return clock_tracker::steady_time{std::chrono::seconds{count}};
    };
    clock_tracker tracker;
    CHECK(tracker.observe(second(100), steady(1)).count() == 0);
    tracker.on_reading(clock_reading{second(100), second(100), second(100)}, steady(1));
    CHECK_FALSE(tracker.needs_reading(steady(2)));
    CHECK(tracker.observe(second(72), steady(3)).count() == -30);
    tracker.on_reading(clock_reading{second(101), second(101), second(72)}, steady(2));
    CHECK(tracker.has_stepped());
    tracker.on_reading(clock_reading{second(72), second(102), second(72)}, steady(3));
    CHECK(tracker.offset().count() == 30);
    CHECK(tracker.observe(second(103), steady(4)).count() == 30);
    CHECK(tracker.on_reading(std::nullopt, steady(4)).count() == -30);
    CHECK_FALSE(tracker.needs_reading(steady(5)));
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

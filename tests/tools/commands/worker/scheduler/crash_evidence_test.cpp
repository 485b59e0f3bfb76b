#include <commands/worker/scheduler/crash_evidence.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

namespace {

constexpr std::uint64_t lost_run_limit = 3;

/// How a task of a classic queue is judged.
lost_run_count judge_uncounted(crash_evidence& evidence, bool is_redelivered,
                               std::uint64_t noted = 0) {
    return evidence.judge({is_redelivered, noted, std::nullopt}, lost_run_limit);
}

lost_run_count judge_counted(crash_evidence& evidence, std::uint64_t noted, std::uint64_t counted) {
    return evidence.judge({counted > 0, noted, counted}, lost_run_limit);
}

} // namespace

TEST_SUITE("crash evidence") {
    TEST_CASE("a redelivered task has lost a run, which a classic queue does not count") {
        crash_evidence evidence;
        const lost_run_count first = judge_uncounted(evidence, true);
        CHECK(first.count == 1);
        CHECK(first.must_be_noted);
        CHECK(judge_uncounted(evidence, false, 1).count == 1);
        CHECK_FALSE(judge_uncounted(evidence, false, 1).must_be_noted);
    }

    TEST_CASE("the last one is not noted: the task fails") {
        crash_evidence evidence;
        const lost_run_count last = judge_uncounted(evidence, true, 2);
        CHECK(last.count == lost_run_limit);
        CHECK_FALSE(last.must_be_noted);
    }

    TEST_CASE("a whole queue of them shows that the broker has crashed") {
        crash_evidence evidence;
        std::uint64_t lost = 0;
        for (int number = 0; number < 10'000; ++number)
            lost += judge_uncounted(evidence, true).count;
        CHECK(lost == crash_evidence::row_max);
        CHECK(judge_uncounted(evidence, false).count == 0);
        CHECK(judge_uncounted(evidence, true).count == 1);
    }

    TEST_CASE("what comes first after an outage has lost nothing") {
        crash_evidence evidence;
        evidence.on_connection_lost();
        CHECK(judge_uncounted(evidence, true).count == 0);
        CHECK(judge_uncounted(evidence, true).count == 0);
        CHECK(judge_uncounted(evidence, false).count == 0);
        CHECK(judge_uncounted(evidence, true).count == 1);
    }

    TEST_CASE("what a queue has counted wears out no task after an outage") {
        crash_evidence evidence;
        evidence.on_connection_lost();
        CHECK(judge_counted(evidence, 0, 6).count == 1);
        CHECK(judge_counted(evidence, 0, 1).count == 1);
        CHECK(judge_counted(evidence, 2, 1).count == 2);
        CHECK(evidence.judge({true, 0, 6}, 1).count == 0);
    }

    TEST_CASE("a queue's own count gives a task its last chance, but does not fail it") {
        crash_evidence evidence;
        CHECK(judge_counted(evidence, 0, 1).count == 1);
        CHECK_FALSE(judge_counted(evidence, 0, 1).must_be_noted);
        for (const std::uint64_t counted : {2U, 3U, 40U}) {
            const lost_run_count judged = judge_counted(evidence, 0, counted);
            CHECK(judged.count == lost_run_limit - 1);
            CHECK(judged.must_be_noted);
        }
    }

    TEST_CASE("with a prefetch, a dead worker costs one crash for each slot") {
        crash_evidence evidence(2);
        CHECK(judge_counted(evidence, 0, 4).count == 1);
        CHECK(judge_counted(evidence, 2, 1).count == lost_run_limit);
        CHECK(judge_counted(evidence, 0, 4).count == 0);
        CHECK(judge_uncounted(evidence, true).count == 0);
        CHECK(judge_counted(evidence, 0, 5).must_be_noted); // it may have been reordered
        CHECK(judge_counted(evidence, 2, 19).count == 2);
    }

    TEST_CASE("a loss after the last chance is final") {
        crash_evidence evidence;
        CHECK_FALSE(judge_counted(evidence, 2, 0).must_be_noted);
        CHECK(judge_counted(evidence, 2, 0).count == 2);
        CHECK_FALSE(judge_counted(evidence, 2, 1).must_be_noted);
        CHECK(judge_counted(evidence, 2, 1).count == lost_run_limit);
    }
}

} // namespace taskwire::tools::scheduling

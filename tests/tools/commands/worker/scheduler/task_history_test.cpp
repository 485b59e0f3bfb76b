#include <commands/worker/scheduler/task_history.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::scheduling {

namespace {

crash_count count_for(task_history& history, const std::string& id, std::uint64_t noted = 0) {
    return history.count_crashes(
        task_facts{.identity = {.id = id}, .marks = {.noted = noted}, .is_again = true});
}

} // namespace

TEST_SUITE("recorded crashes") {
    TEST_CASE("each count is used once") {
        task_history history({}, 1);
        history.record_crashes({"a"}, 2);
        CHECK(count_for(history, "b").count == 0);
        CHECK(count_for(history, "a").count == 2);
        CHECK(count_for(history, "a").count == 0);
    }

    TEST_CASE("a copy that has the count may have crashed again since") {
        task_history history({}, 1);
        history.record_crashes({"a"}, 1);
        CHECK_FALSE(count_for(history, "a", 1).is_local);
    }

    TEST_CASE("they are bounded") {
        task_history history({}, 1);
        for (std::size_t number = 0; number <= task_history::crash_record_count_max; ++number)
            history.record_crashes({std::to_string(number)}, 1);
        CHECK(count_for(history, "0").count == 0);
        CHECK(count_for(history, "1").count == 1);
    }
}

} // namespace taskwire::tools::scheduling

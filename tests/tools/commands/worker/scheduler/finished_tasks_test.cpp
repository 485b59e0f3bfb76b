#include "tools/support/delivered.hpp"

#include <commands/worker/scheduler/finished_tasks.hpp>
#include <commands/worker/task.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::scheduling {

namespace {

using namespace std::chrono_literals;

constexpr finished_tasks::clock::time_point start{1h};

task_identity task_of(const std::string& id, std::size_t body_hash = 1) {
    return {.id = id, .timestamp_s = 1'700'000'000, .body_size = 4, .body_hash = body_hash};
}

} // namespace

TEST_SUITE("finished tasks") {
    TEST_CASE("each is known once") {
        finished_tasks tasks(5min);
        tasks.add(task_of("a"), start);
        tasks.add(task_of("a"), start);
        CHECK(tasks.take(task_of("a"), start));
        CHECK(tasks.take(task_of("a"), start));
        CHECK_FALSE(tasks.take(task_of("a"), start));
    }

    TEST_CASE("all of it must be equal") {
        finished_tasks tasks(5min);
        tasks.add(task_of("a"), start);
        CHECK_FALSE(tasks.take(task_of("b"), start));
        CHECK_FALSE(tasks.take(task_of("a", 2), start));
        task_identity later = task_of("a");
        later.timestamp_s = 1'700'000'001;
        CHECK_FALSE(tasks.take(later, start));
        CHECK(tasks.take(task_of("a"), start));
    }

    TEST_CASE("tasks with the same id differ by where their replies go") {
        const auto identity = [](std::string_view correlation_id, std::string_view reply_to) {
            return worker::identify(delivered_with(
                {.correlation_id = correlation_id, .reply_to = reply_to, .message_id = "m-1"}));
        };
        CHECK(identity("1", "a") == identity("1", "a"));
        CHECK(identity("1", "a") != identity("2", "a"));
        CHECK(identity("1", "a") != identity("1", "b"));
    }

    TEST_CASE("the next attempt is not done yet") {
        const auto attempt = [](std::int32_t failed) {
            return worker::identify(delivered({{"task-attempt", failed}}, true));
        };
        finished_tasks tasks(5min);
        tasks.add(attempt(1), start);
        CHECK_FALSE(tasks.take(attempt(2), start));
        CHECK(tasks.take(attempt(1), start));
    }

    TEST_CASE("an outage may last, but after it they are soon forgotten") {
        finished_tasks tasks(5min);
        tasks.add(task_of("a"), start);
        tasks.add(task_of("b"), start);
        tasks.on_reconnected(start + 3h);
        tasks.add(task_of("c"), start + 3h + 4min); // the task ran on for so long without a claim
        CHECK(tasks.take(task_of("a"), start + 3h + 5min));
        CHECK_FALSE(tasks.take(task_of("b"), start + 3h + 5min + 1ms));
        CHECK(tasks.take(task_of("c"), start + 3h + 9min));
    }

    TEST_CASE("they are bounded") {
        finished_tasks tasks(5min);
        for (std::size_t number = 0; number <= finished_tasks::count_max; ++number)
            tasks.add(task_of(std::to_string(number)), start);
        CHECK_FALSE(tasks.take(task_of("0"), start));
        CHECK(tasks.take(task_of("1"), start));
    }
}

} // namespace taskwire::tools::scheduling

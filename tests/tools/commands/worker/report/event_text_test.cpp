#include <commands/worker/report/event_text.hpp>

#include <doctest/doctest.h>

using namespace std::chrono_literals;
using namespace taskwire::tools::worker;
using kind = taskwire::tools::scheduling::event_kind;

namespace {

std::string text_of(const taskwire::tools::scheduling::task_event& what) {
    return describe(what, {"mails.failed", 30min}).text;
}

} // namespace

TEST_CASE("what becomes of a failed task is told with its cause") {
    const auto about = [](kind what) {
        return text_of(
            {.kind = what, .task_id = "7", .error = "exit status 3", .count = 2, .time = 9s});
    };
    CHECK(about(kind::retried) == "task 7 failed: exit status 3; attempt 2 in 9.0s");
    CHECK(about(kind::kept) == "task 7 failed: exit status 3; moved to mails.failed");
    CHECK(about(kind::dropped) == "task 7 failed: exit status 3; dropped");
    CHECK(
        about(kind::not_kept) ==
        "task 7 failed: exit status 3; it could not be moved to another queue, so it is requeued");
}

TEST_CASE("actions are described in words") {
    using namespace taskwire::tools::scheduling;
    CHECK(describe(any_action{action::run{0, 7}}) == "run 7 in slot 1");
    CHECK(describe(any_action{action::publish{1, 7, {destination::retry_queue, 10s}}}) ==
          "copy 7 to the retry queue of 10s");
    CHECK(describe(any_action{task_event{}}).empty());
}

TEST_CASE("the breaker's messages name the queue if there are several") {
    CHECK(text_of({.kind = kind::breaker_closed}) ==
          "a task has succeeded: the circuit breaker is closed; taking tasks again");
    CHECK(describe({.kind = kind::breaker_closed}, {"", 30min, "mails"}).text ==
          "a task has succeeded: the circuit breaker is closed; taking tasks from 'mails' again");
}

TEST_CASE("every event but those that the worker tells itself has a line") {
    for (int each = 0; each <= static_cast<int>(kind::breaker_closed); ++each) {
        const auto what = static_cast<kind>(each);
        const bool is_silent = what == kind::printed || what == kind::over ||
                               what == kind::ack_lost || what == kind::command_unusable;
        CAPTURE(each);
        CHECK(text_of({.kind = what, .task_id = "7"}).empty() == is_silent);
        CHECK((describe({.kind = what}, {}).level == event_level::silent) == is_silent);
    }
}

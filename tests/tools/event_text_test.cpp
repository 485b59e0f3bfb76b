#include <worker/event_text.hpp>

#include <doctest/doctest.h>

using namespace std::chrono_literals;
using namespace taskwire::tools::worker;
using kind = taskwire::tools::scheduling::task_event::kind;

namespace {

std::string text_of(const taskwire::tools::scheduling::task_event& what) {
    return describe(what, {"mails.failed", 30min}).text;
}

} // namespace

TEST_CASE("what becomes of a failed task is told with its cause") {
    const auto about = [](kind what) {
        return text_of(
            {.what = what, .task = "7", .error = "exit status 3", .count = 2, .time = 9s});
    };
    CHECK(about(kind::retried) == "task 7 failed: exit status 3; attempt 2 in 9.0s");
    CHECK(about(kind::kept) == "task 7 failed: exit status 3; kept in mails.failed");
    CHECK(about(kind::dropped) == "task 7 failed: exit status 3; dropped");
    CHECK(about(kind::not_kept) ==
          "task 7 failed: exit status 3; no copy of it could be kept, so it goes back");
}

TEST_CASE("orders are told in words") {
    using namespace taskwire::tools::scheduling;
    CHECK(describe(any_order{order::run{7, 0, 0}}) == "run 7 in slot 1");
    CHECK(describe(any_order{order::copy{.task = 7, .to = order::copy_place::rung, .rung = 10s}}) ==
          "copy 7 to the rung of 10s");
    CHECK(describe(any_order{order::tell{}}).empty());
}

TEST_CASE("every event but those that the worker tells itself has a line") {
    for (int each = 0; each <= static_cast<int>(kind::breaker_closed); ++each) {
        const auto what = static_cast<kind>(each);
        const bool is_silent = what == kind::written || what == kind::printed ||
                               what == kind::over || what == kind::ack_lost ||
                               what == kind::command_unusable;
        CAPTURE(each);
        CHECK(text_of({.what = what, .task = "7"}).empty() == is_silent);
        CHECK((describe({.what = what}, {}).level == event_level::silent) == is_silent);
    }
}

#include <commands/worker/scheduler/recognition.hpp>

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

constexpr finished_tasks::clock::time_point noon{std::chrono::hours{1}};

/// A worker in whose second slot the task "a" runs, and which has finished the task "done".
struct memory {
    std::vector<running_task> running{{}, {.identity = {.id = "a"}}};
    finished_tasks finished{std::chrono::minutes{5}};

    explicit memory(bool may_come_again, std::string_view lease = {}) {
        running[1].may_come_again = may_come_again;
        running[1].lease = lease;
        finished.add({.id = "done"}, noon);
    }
    known_as see(std::string id, bool is_again = true, std::string_view lease = {}) {
        const recognition seen =
            recognize({.id = std::move(id)}, is_again, lease, running, finished, noon);
        const bool is_running = seen.what != known_as::nothing && seen.what != known_as::finished;
        CHECK(seen.run == (is_running ? 1 : 0));
        return seen.what;
    }
};

} // namespace

TEST_SUITE("recognition") {
    TEST_CASE("of a task whose delivery was lost") {
        memory all(true);
        CHECK(all.see("a") == known_as::running);
        CHECK(memory(true, "q").see("a") == known_as::running);
        CHECK(all.see("b") == known_as::nothing);
        CHECK(all.see("a", false) == known_as::nothing); // another task with that id
        CHECK(all.see("") == known_as::nothing);
    }

    TEST_CASE("of a finished task, once") {
        memory all(true);
        CHECK(all.see("done", false) == known_as::nothing); // another task like it
        CHECK(all.see("done") == known_as::finished);
        CHECK(all.see("done") == known_as::nothing);
        all.finished.add({.id = "not acknowledged"}, noon, false);
        CHECK(all.see("not acknowledged", false) == known_as::finished);
        CHECK(all.see("not acknowledged", false) == known_as::nothing);
    }

    TEST_CASE("a task that its own delivery or its lease settles is another one") {
        CHECK(memory(false).see("a") == known_as::nothing);
        CHECK(memory(false, "q").see("a") == known_as::nothing);
    }

    /// Its acknowledgement would remove the last copy of a task that is not done.
    TEST_CASE("the copy of a lease is the running task, whatever else is known") {
        memory all(true, "q");
        CHECK(all.see("a", true, "q") == known_as::copy_of_lease);
        CHECK(all.see("a", false, "q") == known_as::copy_of_lease);
        CHECK(all.see("done", true, "q") == known_as::copy_of_lease);
        CHECK(all.see("b", true, "of another worker") == known_as::nothing);
    }
}

} // namespace taskwire::tools::scheduling

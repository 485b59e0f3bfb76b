#include <commands/producer/task_ledger.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::producer {

namespace {

struct ledger_fixture {
    /// The spool is so small that it uses its file.
    ledger_fixture(bool keeps_order, std::uint64_t count)
        : ledger(
              keeps_order ? result_order::input : result_order::arrival,
              [this](const tracked_task& task, bool has_result) {
                  settled += has_result ? "+" : task.rejected;
              },
              spool(64)) {
        for (std::uint64_t number = 1; number <= count; ++number)
            ledger.add({.rejected = std::to_string(number), .number = number, .line = number + 1});
    }

    std::string print() {
        std::string text;
        while (const auto next = ledger.next_result()) {
            text += next->output;
            ledger.on_printed(next->task.number);
        }
        return text;
    }

    std::string settled; // "+" for a task with a result, and otherwise its number
    task_ledger ledger;
};

} // namespace

TEST_CASE("results are printed as they arrive, and the first reply wins") {
    ledger_fixture f(false, 3);
    CHECK(f.ledger.on_reply(3, "", "c"));
    CHECK_FALSE(f.ledger.on_reply(3, "", "again"));
    CHECK(f.ledger.on_reply(1, "", "a"));
    CHECK(f.print() == "ca");
    CHECK(f.settled == "+");
    for (const std::uint64_t unknown : {0U, 1U, 3U, 4U})
        CHECK_FALSE(f.ledger.on_reply(unknown, "", "x"));
    CHECK(f.ledger.on_reply(2, "", "b"));
    CHECK(f.print() == "b");
    CHECK(f.settled == "+++");
    CHECK(f.ledger.is_settled());
}

TEST_CASE("in order, results wait for the first task") {
    ledger_fixture f(true, 1'000);
    std::string expected;
    for (std::uint64_t number = 1'000; number > 1; --number) {
        f.ledger.on_reply(number, "headers", std::to_string(number));
        expected.insert(0, std::to_string(number));
    }
    CHECK(f.print().empty());
    f.ledger.on_reply(1, "", "");
    CHECK(f.print() == expected);
    CHECK_FALSE(f.ledger.fault());
}

TEST_CASE("results behind a missing one are still printed") {
    ledger_fixture f(true, 5);
    f.ledger.on_outcome(1, task_outcome::nacked);
    f.ledger.on_reply(2, "", "b");
    f.ledger.on_reply(4, "", "d");
    CHECK(f.print() == "b");
    f.ledger.stop_waiting();
    CHECK_FALSE(f.ledger.on_reply(3, "", "late"));
    CHECK(f.print() == "d");
    CHECK(f.settled == "1+3+5");
    CHECK(f.ledger.missing_count() == 2);
    CHECK(f.ledger.first_missing().value_or(tracked_task{}).line == 4);
}

TEST_CASE("a task is settled once, whether its confirm or its reply comes first") {
    ledger_fixture f(false, 2);
    f.ledger.on_outcome(2, task_outcome::confirmed);
    f.ledger.on_reply(1, "", "a");
    CHECK(f.print() == "a");
    CHECK(f.ledger.outstanding() == 1);
    f.ledger.on_outcome(1, task_outcome::confirmed);
    CHECK(f.settled == "+");
    f.ledger.abandon_results();
    CHECK(f.settled == "+2");
    CHECK(f.ledger.counts().confirmed == 2);
}

TEST_CASE("a result that the reader has not taken is missing") {
    ledger_fixture f(false, 1);
    f.ledger.on_reply(1, "", "a");
    CHECK(f.ledger.next_result());
    f.ledger.abandon_results();
    CHECK(f.settled == "1");
    CHECK(f.ledger.missing_count() == 1);
}

TEST_CASE("a reply stands in for a confirm that has timed out, but is not awaited") {
    ledger_fixture f(false, 3);
    f.ledger.on_reply(3, "", "c");
    CHECK(f.print() == "c");
    f.ledger.abandon_outcomes();
    CHECK(f.ledger.is_settled());
    CHECK(f.ledger.on_reply(1, "", "a"));
    CHECK_FALSE(f.ledger.is_settled());
    CHECK(f.print() == "a");
    f.ledger.abandon_results();
    CHECK(f.settled == "+2+");
    CHECK(f.ledger.counts().confirmed == 2);
    CHECK(f.ledger.counts().unknown == 1);
    CHECK(f.ledger.missing_count() == 0);
}

TEST_CASE("in order, a late result is printed unless a later one was") {
    ledger_fixture f(true, 4);
    for (const std::uint64_t number : {1U, 2U, 3U})
        f.ledger.on_outcome(number, task_outcome::unknown);
    CHECK(f.print().empty());
    CHECK(f.ledger.on_reply(2, "", "b"));
    CHECK(f.print() == "b");
    CHECK_FALSE(f.ledger.on_reply(1, "", "a"));
    f.ledger.on_reply(4, "", "d");
    CHECK(f.ledger.next_result()); // the reader has not taken it yet
    CHECK_FALSE(f.ledger.on_reply(3, "", "c"));
    f.ledger.on_printed(4);
    CHECK(f.settled == "1+3+");
}

TEST_CASE("a task without a confirm does not keep later results for ever") {
    ledger_fixture f(false, 65);
    f.ledger.on_outcome(1, task_outcome::unknown);
    for (std::uint64_t number = 2; number <= 65; ++number) {
        CHECK(f.settled.empty());
        f.ledger.on_reply(number, "", std::string(std::size_t{1} << 20U, 'x'));
        f.print();
    }
    CHECK(f.settled == "1" + std::string(64, '+'));
}

} // namespace taskwire::tools::producer

#include <commands/producer/record_count.hpp>
#include <commands/producer/results.hpp>
#include <commands/producer/task_ledger.hpp>

#include <doctest/doctest.h>

#include <cstdio>
#include <vector>

namespace taskwire::tools::producer {

TEST_CASE("outcomes come back in the order of the input") {
    std::string seen;
    task_ledger ledger(result_order::none, [&seen](const tracked_task& task, bool is_done) {
        seen += task.id + (is_done ? "+" : "-");
    });
    ledger.add({.id = "a", .number = 1, .line = 1, .size = 10});
    ledger.add({.id = "b", .number = 2, .line = 2, .size = 20});
    ledger.add({.id = "c", .number = 3, .line = 3, .size = 40});
    CHECK(ledger.outstanding() == 3);
    CHECK(ledger.outstanding_bytes() == 70);
    ledger.on_outcome(3, task_outcome::confirmed);
    ledger.on_outcome(3, task_outcome::nacked); // once settled, it stays so
    ledger.on_outcome(2, task_outcome::returned);
    CHECK(seen.empty());
    CHECK(ledger.outstanding_bytes() == 10);
    ledger.on_outcome(1, task_outcome::confirmed);
    CHECK(seen == "a+b-c+");
    ledger.on_outcome(1, task_outcome::nacked);
    CHECK(ledger.counts().confirmed == 2);
    CHECK(ledger.counts().confirmed_bytes == 50);
    CHECK(ledger.counts().returned == 1);
    CHECK(ledger.counts().nacked == 0);
    CHECK(ledger.find_outstanding(1) == nullptr);
}

TEST_CASE("what nobody waits for any longer is unknown") {
    std::vector<bool> done;
    task_ledger ledger(result_order::none,
                       [&done](const tracked_task&, bool is_done) { done.push_back(is_done); });
    ledger.add({.number = 1});
    ledger.add({.number = 2});
    ledger.add({.number = 3});
    ledger.on_outcome(2, task_outcome::confirmed);
    ledger.abandon_outcomes();
    CHECK(done == std::vector{false, true, false});
    CHECK(ledger.counts().unknown == 2);
    CHECK(ledger.outstanding() == 0);
}

TEST_CASE("exit statuses") {
    run_end end;
    CHECK(exit_status(end) == 75); // the input was not read to its end
    end.input_finished = true;
    CHECK(exit_status(end) == 0);
    end.output_failed = true;
    CHECK(exit_status(end) == 1);
    end.output_failed = false;
    end.counts.returned = 1;
    CHECK(exit_status(end) == 1);
    end.counts.unknown = 1;
    CHECK(exit_status(end) == 75);
    end.fault = exit_code::configuration;
    CHECK(exit_status(end) == 78);
    end.second_signal = 15;
    CHECK(exit_status(end) == 143);
}

TEST_CASE("lines of --print") {
    const tracked_task task{.id = "i-1", .number = 2, .line = 3, .size = 4};
    CHECK(print_line(print_choice::none, task).empty());
    CHECK(print_line(print_choice::id, task) == "i-1\n");
    CHECK(print_line(print_choice::json, task) ==
          "{\"task\":2,\"line\":3,\"id\":\"i-1\",\"size\":4}\n");
    const tracked_task odd{.id = "i", .file = "a\"\xff", .number = 1};
    CHECK(print_line(print_choice::json, odd) ==
          "{\"task\":1,\"file\":\"a\\\"\xef\xbf\xbd\",\"id\":\"i\",\"size\":0}\n");
    CHECK(print_line(print_choice::json, {.id = "\x80"}).find(R"("id_base64":"gA==")") !=
          std::string::npos);
}

TEST_CASE("records are counted without being read") {
    std::FILE* file = std::tmpfile();
    REQUIRE(file != nullptr);
    std::fputs("a\n\nb\nc", file);
    std::rewind(file);
    CHECK(count_records(fileno(file), {}) == 3U);
    CHECK(count_records(fileno(file), {.records = {.keep_empty = true}}) == 4U);
    CHECK(std::fgetc(file) == 'a');
    std::fclose(file);
}

} // namespace taskwire::tools::producer

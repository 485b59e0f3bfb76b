#include <producer/record_count.hpp>
#include <producer/results.hpp>
#include <producer/tracker.hpp>

#include <doctest/doctest.h>

#include <cstdio>
#include <vector>

using namespace taskwire::tools;
using namespace taskwire::tools::producer;

TEST_CASE("outcomes come back in the order of the input") {
    std::string seen;
    task_tracker tracker([&seen](const tracked_task& task, task_fate fate) {
        seen += task.id + (fate == task_fate::confirmed ? "+" : "-");
    });
    const auto a = tracker.add({.id = "a", .number = 1, .line = 1, .size = 10});
    const auto b = tracker.add({.id = "b", .number = 2, .line = 2, .size = 20});
    const auto c = tracker.add({.id = "c", .number = 3, .line = 3, .size = 40});
    CHECK(tracker.outstanding() == 3);
    CHECK(tracker.outstanding_bytes() == 70);
    tracker.settle(c, task_fate::confirmed);
    tracker.settle(c, task_fate::nacked); // once settled, it stays so
    tracker.settle(b, task_fate::returned);
    CHECK(seen.empty());
    CHECK(tracker.outstanding_bytes() == 10);
    tracker.settle(a, task_fate::confirmed);
    CHECK(seen == "a+b-c+");
    tracker.settle(a, task_fate::nacked);
    CHECK(tracker.counts().confirmed == 2);
    CHECK(tracker.counts().confirmed_bytes == 50);
    CHECK(tracker.counts().returned == 1);
    CHECK(tracker.counts().nacked == 0);
    CHECK(tracker.find(a) == nullptr);
}

TEST_CASE("what nobody waits for any longer is unknown") {
    std::vector<task_fate> fates;
    task_tracker tracker([&fates](const tracked_task&, task_fate fate) { fates.push_back(fate); });
    tracker.add({.number = 1});
    const auto second = tracker.add({.number = 2});
    tracker.add({.number = 3});
    tracker.settle(second, task_fate::confirmed);
    tracker.abandon();
    CHECK(fates == std::vector{task_fate::unknown, task_fate::confirmed, task_fate::unknown});
    CHECK(tracker.counts().unknown == 2);
    CHECK(tracker.outstanding() == 0);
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

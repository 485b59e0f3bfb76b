#include <commands/failed/listing.hpp>
#include <commands/failed/result.hpp>

#include <doctest/doctest.h>

#include <csignal>
#include <string>

namespace taskwire::tools::failed {

namespace {

std::string table_of(const std::deque<failed_task>& tasks, std::size_t width = 0) {
    std::string out;
    render_table(tasks, width, [&out](const std::string& lines) {
        out += lines;
        return true;
    });
    return out;
}

failed_options asked_to(action what) {
    failed_options options;
    options.what = what;
    options.failed_queue = "mails.failed";
    return options;
}

} // namespace

TEST_SUITE("failed listing") {
    TEST_CASE("columns are as wide as they must be") {
        const std::deque<failed_task> tasks{{.id = "0123456789",
                                             .error = "exit status 3: \x1b[2J",
                                             .attempts = 12,
                                             .exit_status = 3,
                                             .body_size = 2048,
                                             .body_start = "to: ann"},
                                            {.id = "abc", .body_size = 1}};
        CHECK(table_of(tasks) ==
              "ID          FAILED  TRIES  EXIT    SIZE  BODY     ERROR\n"
              "0123456789  -          12     3   2 KiB  to: ann  exit status 3: ?[2J\n"
              "abc         -           -     -  1 byte\n");
    }

    TEST_CASE("an id is whole if it fits, and is otherwise marked as cut") {
        const std::string error(90, 'e');
        const std::string long_id = "report-" + std::string(30, 'x');
        const std::string table =
            table_of({{.id = "invoice-1742", .error = error}, {.id = long_id}}, 80);
        CHECK(table.find("\ninvoice-1742  -") != std::string::npos);
        CHECK(table.find("\nreport-x…     -") != std::string::npos);
        CHECK(table_of({{.id = long_id}}, 80).find(long_id) != std::string::npos);
        CHECK(table_of({{.id = long_id, .error = error}}).find(long_id) != std::string::npos);
    }

    TEST_CASE("the hash of a task without an id is short, even if it fits") {
        const failed_task task{.id = std::string(64, 'f'), .is_named_by_hash = true};
        CHECK(table_of({task}).find("\nffffffff  -") != std::string::npos);
    }

    TEST_CASE("a terminal's width cuts lines, but no character") {
        const std::deque<failed_task> tasks{{.id = "a", .error = "\xc3\xa4\xc3\xb6\xc3\xbc"}};
        CHECK(table_of(tasks, 36).ends_with("  \xc3\xa4\xc3\xb6\n"));
    }

    TEST_CASE("on a terminal the body leaves most of the room to the error") {
        const std::deque<failed_task> tasks{
            {.id = "a", .error = std::string(80, 'e'), .body_start = std::string(32, 'b')}};
        const auto line_end = [](std::size_t body, std::size_t error) {
            return "bytes  " + std::string(body, 'b') + "  " + std::string(error, 'e') + "\n";
        };
        CHECK(table_of(tasks, 0).ends_with(line_end(32, 80)));
        CHECK(table_of(tasks, 124).ends_with(line_end(28, 60)));
        CHECK(table_of(tasks, 84).ends_with(line_end(8, 40)));
        CHECK(table_of(tasks, 83).ends_with("bytes  " + std::string(49, 'e') + "\n"));
    }

    TEST_CASE("at 80 columns the reason of a failure is shown") {
        failed_task task{.id = "01234567", .error = "exit status 3: the printer has no paper"};
        task.failed_at_s = 1'700'000'000;
        task.exit_status = 3;
        task.body_start = "to: ann";
        const std::string table = table_of({task}, 80);
        CHECK(table.find("SIZE  ERROR\n") != std::string::npos);
        CHECK(table.ends_with("bytes  the printer has no paper\n"));
    }

    TEST_CASE("a wide character takes two columns") {
        const auto wide = [](std::size_t count) {
            std::string text;
            for (std::size_t i = 0; i < count; ++i)
                text += "\xe6\xbc\xa2";
            return text;
        };
        CHECK(table_of({{.id = "a", .error = wide(30), .body_start = wide(10)}}, 85)
                  .ends_with("bytes  " + wide(4) + "   " + wide(20) + "\n"));
    }

    TEST_CASE("a reader that has gone gets no more") {
        int count = 0;
        const bool went_on = render_table({{.id = "a"}, {.id = "b"}}, 0,
                                          [&count](const std::string&) { return ++count < 2; });
        CHECK_FALSE(went_on);
        CHECK(count == 2);
    }

    TEST_CASE("details have longer texts below their names") {
        const auto details = nlohmann::ordered_json::parse(
            R"({"id":"m-1","exit":null,"headers":{"n":7,"task-stderr":"one\ntwo\n"}})");
        CHECK(render_details(details) == "id: m-1\nheaders:\n  n: 7\n  task-stderr:\n    one\n"
                                         "    two\n");
    }
}

TEST_SUITE("failed result") {
    TEST_CASE("the summary names what is not zero") {
        inspection_result result;
        result.done = 3;
        CHECK(render_summary(result, asked_to(action::retry)) == "3 retried");
        result.missing = {"x"};
        result.held_elsewhere = 2;
        CHECK(render_summary(result, asked_to(action::remove)) ==
              "3 deleted, 1 not found, 2 held by another reader");
    }

    TEST_CASE("a list tells how much it leaves out") {
        inspection_result result;
        auto options = asked_to(action::list);
        CHECK(render_summary(result, options) == "no tasks in mails.failed");
        result.present = 1200;
        result.listed.resize(2);
        options.count_max = 2;
        CHECK(render_summary(result, options) ==
              "2 of 1 200 tasks in mails.failed; --limit 0 lists all");
    }

    TEST_CASE("hints name a few other queues, and count the rest") {
        inspection_result result;
        auto options = asked_to(action::list);
        options.queue = "mails";
        CHECK(render_hints(result, options).empty());
        result.skipped = {{"-a", 1}, {"b", 2}, {"c", 1}, {"d", 1}, {"e", 1}, {"f", 3}, {"g", 4}};
        result.present = 13;
        result.waiting = 2;
        const auto hints = render_hints(result, options);
        REQUIRE(hints.size() == 7);
        CHECK(hints[0] == "skipped 1 task of queue '-a'; see: taskwire failed "
                          "--failed-queue=mails.failed -- -a");
        CHECK(hints[5] == "skipped 7 tasks of other queues");
        CHECK(hints[6] == "2 tasks of 'mails' are still waiting for a retry or a delayed start");
        CHECK(render_summary(result, options) == "0 of 13 tasks in mails.failed");
    }

    TEST_CASE("the exit status tells the worst") {
        inspection_result result;
        CHECK(exit_status_of(result) == 0);
        result.missing = {"x"};
        CHECK(exit_status_of(result) == 1);
        result.has_company = true;
        CHECK(exit_status_of(result) == 75);
        result.problem = exit_code::configuration;
        CHECK(exit_status_of(result) == 78);
        result.ended_by = SIGINT;
        CHECK(exit_status_of(result) == 130);
    }
}

} // namespace taskwire::tools::failed

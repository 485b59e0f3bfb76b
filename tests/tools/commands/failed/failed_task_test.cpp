#include "tools/support/delivered.hpp"

#include <commands/failed/copies.hpp>
#include <commands/failed/failed_task.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/browse/copies.hpp>
#include <queues/browse/run_marks.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace taskwire::tools::failed {

using browse::run_marks;

namespace {

/// The headers of a task that a worker has moved to the failed queue.
table notes() {
    return {{"colour", "blue"},
            {"task-attempt", std::int64_t{6}},
            {"task-error", "exit status 3: no paper"},
            {"task-exit", 3},
            {"task-first-failed-at", timestamp{1'700'000'000}},
            {"task-failed-at", timestamp{1'700'003'600}},
            {"task-queue", "mails"},
            {"task-history", "once upon a time\n"},
            {"task-stderr", "oh\nno paper\n"}};
}

/// The headers of a message that the broker has dead-lettered twice: first it was rejected, and
/// then it expired.
table deaths() {
    const table last{{"reason", "expired"}, {"queue", "jobs"}, {"time", timestamp{1'700'000'100}}};
    const table first{{"reason", "rejected"}, {"queue", "old"}, {"time", timestamp{1'600'000'000}}};
    table headers;
    headers.append("x-death", array{last, first});
    return headers;
}

std::vector<std::string> names_of(const message_copy& copy) {
    std::vector<std::string> result;
    const auto properties = copy.properties();
    for (const auto& [name, value] : properties.headers.value_or(table_view{}))
        result.emplace_back(name);
    return result;
}

} // namespace

TEST_SUITE("failed task") {
    TEST_CASE("what a worker has noted") {
        const failed_task task = describe(delivered(notes()));
        CHECK(task.id == "m-1");
        CHECK(task.attempts == 6);
        CHECK(task.exit_status == 3);
        CHECK(task.error == "exit status 3: no paper");
        CHECK(task.failed_at_s == 1'700'003'600);
        CHECK(task.body_size == 4);
    }

    TEST_CASE("what a broker has noted") {
        const failed_task task = describe(delivered(deaths()));
        CHECK(task.error == "the broker gave it up in 'jobs': expired");
        CHECK(task.failed_at_s == 1'700'000'100);
        CHECK_FALSE(task.attempts.has_value());
    }

    TEST_CASE("a task without an id is named by its body") {
        const failed_task task = describe(delivered_with({}, false, "abc"));
        CHECK(task.id == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
        CHECK(task.is_named_by_hash);
        CHECK_FALSE(
            describe(delivered_with({.message_id = task.id}, false, "abc")).is_named_by_hash);
        CHECK(task.error.empty());
        CHECK(task.failed_at_s == 0);
    }

    TEST_CASE("several queues may share a failed queue") {
        CHECK(source_queue_of(delivered(notes())) == "mails");
        CHECK(source_queue_of(delivered(table{})).empty());
    }

    TEST_CASE("the start of a body is one printable line of whole characters") {
        const auto start = [](const std::string& body) {
            return describe(delivered(table{}, false, body)).body_start;
        };
        CHECK(start("").empty());
        CHECK(start("a\tb\nc\x1b[2J\xff\r\n") == "a b c?[2J?");
        CHECK(start(std::string(40, 'x')) == std::string(32, 'x'));
        CHECK(start(std::string(31, 'x') + "\xc3\xa4") == std::string(31, 'x'));
        CHECK(start(std::string(29, 'x') + "🙂") == std::string(29, 'x'));
        CHECK(start(std::string(40, '\x80')) == std::string(32, '?'));
    }

    TEST_CASE("details have the timestamp as the producer reads it, and as a date if it is one") {
        spec::basic::properties properties;
        properties.timestamp = 1'700'000'000;
        auto details = details_of(delivered_with(properties));
        CHECK(details.at("timestamp") == 1'700'000'000);
        CHECK(details.at("sent_at") == "2023-11-14T22:13:20Z");
        properties.timestamp = 1'700'000'000'000'000'000;
        details = details_of(delivered_with(properties));
        CHECK(details.at("timestamp") == *properties.timestamp);
        CHECK_FALSE(details.contains("sent_at"));
    }

    TEST_CASE("a run recognizes the tasks that it has published") {
        using origin = run_marks::origin;
        const run_marks ours;
        const run_marks theirs;
        table headers = notes();
        theirs.mark_kept(headers);
        CHECK(ours.origin_of(headers.view()) == origin::unseen);
        ours.mark_retried(headers);
        CHECK(ours.origin_of(headers.view()) == origin::retried);
        ours.mark_kept(headers);
        CHECK(ours.origin_of(headers.view()) == origin::kept);
        theirs.mark_kept(headers);
        CHECK(ours.origin_of(headers.view()) == origin::recopied);
        const std::size_t size = headers.view().bytes().size();
        theirs.mark_kept(headers);
        CHECK(headers.view().bytes().size() == size);
        CHECK(details_of(delivered(headers)) == details_of(delivered(notes())));
    }

    TEST_CASE("a task that another run has retried is no sign of a pass over its new queue") {
        const run_marks ours;
        const run_marks theirs;
        const auto started_at = std::chrono::system_clock::now();
        while (std::chrono::system_clock::now() < started_at + std::chrono::milliseconds{1})
            continue; // the marks count milliseconds
        table headers = notes();
        theirs.mark_kept(headers);
        CHECK(ours.is_from_overlapping_run(headers.view()));
        theirs.mark_retried(headers);
        CHECK_FALSE(ours.is_from_overlapping_run(headers.view()));
    }

    TEST_CASE("JSON for programs") {
        CHECK(to_json(describe(delivered(notes()))).dump() ==
              R"({"id":"m-1","failed_at":"2023-11-14T23:13:20Z","attempts":6,"exit":3,)"
              R"("error":"exit status 3: no paper","body_size":4})");
        CHECK(details_of(delivered(notes())).at("headers").at("colour") == "blue");
    }

    TEST_CASE("a copy for its queue forgets the attempts and keeps the history") {
        table headers = notes();
        headers.append("task-crashes", 2).append("x-delivery-count", 9).append("CC", "others");
        spec::basic::properties properties;
        properties.headers = headers.view();
        properties.expiration = "1000";
        const message_copy copy = copy_for_retry(delivered_with(properties), "new-id", "guest");
        CHECK(names_of(copy) == std::vector<std::string>{"colour", "task-error", "task-exit",
                                                         "task-first-failed-at", "task-failed-at",
                                                         "task-history"});
        CHECK(copy.properties().message_id == "new-id");
        CHECK_FALSE(copy.properties().expiration.has_value());
    }

    TEST_CASE(
        "a copy has the route of a dead letter, unless a delay came first or a worker knew it") {
        const auto death = [](const char* queue, const char* reason) {
            return table{{"queue", queue}, {"reason", reason}, {"routing-keys", array{queue}}};
        };
        const auto key_of = [](const array& entries, table headers = {}) {
            headers.append("x-death", entries);
            const message_copy copy = browse::copy_to_keep(delivered(headers), "guest");
            return origin_of(delivered_with(copy.properties())).routing_key;
        };
        CHECK(key_of(array{death("wait", "expired"), death("jobs", "rejected")}) == "jobs");
        CHECK(key_of(array{death("jobs", "expired"), death("wait", "expired")}) == "jobs");
        CHECK(key_of(array{death("jobs.retry.1000", "expired"), 7}) == "q");
        CHECK(key_of(array{death("jobs", "expired")},
                     {{"task-exchange", "events"}, {"task-routing-key", "first"}}) == "first");
    }

    TEST_CASE("an exit status that is too large is not cut to another one") {
        CHECK_FALSE(describe(delivered({{"task-exit", std::int64_t{1} << 32U}})).exit_status);
    }

    TEST_CASE("a copy that stays tells the same") {
        for (const table& headers : {notes(), deaths()}) {
            const delivery before = delivered(headers);
            const message_copy copy = browse::copy_to_keep(before, "guest");
            CHECK(to_json(describe(delivered_with(copy.properties()))) ==
                  to_json(describe(before)));
        }
    }
}

} // namespace taskwire::tools::failed

#include <common/task_format/format.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace taskwire::tools {

namespace {

failure_note a_note() {
    return {.attempt = 3,
            .error = "exit status 2: boom",
            .exit_status = 2,
            .host = "mill",
            .failed_at_s = 1'700'000'000,
            .queue = "images",
            .origin = {.exchange = "jobs", .routing_key = "resize.png"},
            .stderr_tail = "oh\nboom\n"};
}

std::vector<std::string> names_of(table_view fields) {
    std::vector<std::string> names;
    for (const auto& [name, value] : fields)
        names.emplace_back(name);
    return names;
}

table_view headers_of(const spec::basic::properties& properties) {
    return properties.headers.value_or(table_view{});
}

std::string text_of(table_view headers, std::string_view name) {
    const auto found = headers.find(name);
    return found ? std::string(found->as_string().value_or("not a string")) : "absent";
}

} // namespace

TEST_SUITE("copy for the failed queue") {
    TEST_CASE("says why and where the task failed") {
        const task_copy copy({}, a_note(), "id-1", "guest");
        const auto properties = copy.properties();
        const table_view headers = headers_of(properties);
        CHECK(names_of(headers) ==
              std::vector<std::string>{"task-attempt", "task-error", "task-exit", "task-host",
                                       "task-queue", "task-failed-at", "task-first-failed-at",
                                       "task-exchange", "task-routing-key", "task-history",
                                       "task-stderr"});
        CHECK(headers.find("task-attempt")->as_integer() == 3);
        CHECK(text_of(headers, "task-error") == "exit status 2: boom");
        CHECK(headers.find("task-exit")->as_integer() == 2);
        CHECK(text_of(headers, "task-host") == "mill");
        CHECK(text_of(headers, "task-queue") == "images");
        CHECK(headers.find("task-first-failed-at")->as_timestamp() == timestamp{1'700'000'000});
        CHECK(text_of(headers, "task-exchange") == "jobs");
        CHECK(text_of(headers, "task-routing-key") == "resize.png");
        CHECK(text_of(headers, "task-stderr") == "oh\nboom\n");
        CHECK(text_of(headers, "task-history") ==
              "2023-11-14T22:13:20Z mill attempt 3: exit status 2: boom\n");
        CHECK(properties.message_id == "id-1");
        CHECK(properties.delivery_mode == 2);
    }

    TEST_CASE("drops what would act again") {
        table headers;
        for (const char* name : {"x-death", "x-first-death-queue", "x-last-death-reason",
                                 "x-delivery-count", "x-acquired-count", "CC", "BCC",
                                 "taskwire-sequence", "task-crashes", "task-redelivered"}) {
            headers.append(name, "old");
        }
        headers.append("x-mine", "kept").append("cc", "kept, as it is another header");
        spec::basic::properties original;
        original.headers = headers.view();
        original.expiration = "60000";
        const task_copy copy(original, a_note(), "id", "guest");
        const auto properties = copy.properties();
        const auto names = names_of(headers_of(properties));
        CHECK(names.size() == 2 + 11);
        CHECK(names[0] == "x-mine");
        CHECK(names[1] == "cc");
        CHECK_FALSE(properties.expiration.has_value());
    }

    TEST_CASE("keeps everything else, in bytes of its own") {
        spec::basic::properties original;
        std::string message_id = "the task's own";
        std::string type = "resize";
        original.message_id = message_id;
        original.type = type;
        original.content_type = "image/png";
        original.content_encoding = "gzip";
        original.correlation_id = "c";
        original.reply_to = "r";
        original.app_id = "a";
        original.priority = 4;
        original.timestamp = 12;
        original.delivery_mode = 1;
        const task_copy copy(original, a_note(), "not used", "guest");
        message_id.assign(message_id.size(), '-');
        type.assign(type.size(), '-');
        const task_copy moved = copy; // NOLINT(performance-unnecessary-copy-initialization)
        const auto properties = moved.properties();
        CHECK(properties.message_id == "the task's own");
        CHECK(properties.type == "resize");
        CHECK(properties.content_type == "image/png");
        CHECK(properties.content_encoding == "gzip");
        CHECK(properties.correlation_id == "c");
        CHECK(properties.reply_to == "r");
        CHECK(properties.app_id == "a");
        CHECK(properties.priority == 4);
        CHECK(properties.timestamp == 12);
        CHECK(properties.delivery_mode == 2);
    }

    TEST_CASE("a user_id stays only if it is ours") {
        spec::basic::properties original;
        original.user_id = "app";
        CHECK(task_copy(original, a_note(), "id", "app").properties().user_id == "app");
        CHECK_FALSE(task_copy(original, a_note(), "id", "guest").properties().user_id);
    }

    TEST_CASE("a second failure replaces the first's words, not its origin") {
        const task_copy first({}, a_note(), "id", "guest");
        const auto once = first.properties();
        failure_note note = a_note();
        note.attempt = 4;
        note.error = "signal 9 (Killed)";
        note.failed_at_s = 1'800'000'000;
        note.origin.exchange = "";
        note.origin.routing_key = "jobs";
        note.stderr_tail = "";
        const task_copy second(once, note, "id", "guest");
        const auto twice = second.properties();
        const table_view headers = headers_of(twice);
        CHECK(names_of(headers).size() == 10);
        CHECK(headers.find("task-attempt")->as_integer() == 4);
        CHECK(text_of(headers, "task-error") == "signal 9 (Killed)");
        CHECK(headers.find("task-first-failed-at")->as_timestamp() == timestamp{1'700'000'000});
        CHECK(headers.find("task-failed-at")->as_timestamp() == timestamp{1'800'000'000});
        CHECK(text_of(headers, "task-exchange") == "jobs");
        CHECK(text_of(headers, "task-routing-key") == "resize.png");
        CHECK(text_of(headers, "task-stderr") == "absent");
    }

    TEST_CASE("can do without its longest header") {
        task_copy copy({}, a_note(), "id", "guest");
        CHECK(copy.shrink());
        const auto properties = copy.properties();
        CHECK(text_of(headers_of(properties), "task-stderr") == "absent");
        CHECK(text_of(headers_of(properties), "task-error") == "exit status 2: boom");
    }
}

TEST_SUITE("copy for a rung") {
    failure_note retried(std::uint64_t attempt) {
        failure_note note = a_note();
        note.attempt = attempt;
        note.retry_in = std::chrono::milliseconds{950};
        return note;
    }

    TEST_CASE("expires when the next attempt is due, and takes the lost runs along") {
        spec::basic::properties original;
        original.expiration = "60000";
        failure_note note = retried(1);
        note.crashes = 2;
        note.is_redelivered = true;
        const task_copy copy(original, note, "id", "guest");
        const auto properties = copy.properties();
        CHECK(properties.expiration == "950");
        CHECK(headers_of(properties).find("task-crashes")->as_integer() == 2);
        CHECK(headers_of(properties).find("task-redelivered")->as_bool() == true);
        CHECK(text_of(headers_of(properties), "task-stderr") == "absent");
    }

    TEST_CASE("remembers the last ten failures, each in a short line") {
        table headers;
        for (std::uint64_t attempt = 1; attempt <= 12; ++attempt) {
            spec::basic::properties original;
            original.headers = headers.view();
            failure_note note = retried(attempt);
            note.error = std::string(199, 'x') + "\u00e9";
            const task_copy copy(original, note, "id", "guest");
            const auto properties = copy.properties();
            const table next(headers_of(properties));
            headers = next;
        }
        const std::string lines = text_of(headers.view(), "task-history");
        CHECK(std::count(lines.begin(), lines.end(), '\n') == 10);
        CHECK(lines.starts_with("2023-11-14T22:13:20Z mill attempt 3: x"));
        CHECK(lines.ends_with("x\n")); // not half of a character
    }
}

TEST_SUITE("copy for the task's own queue") {
    requeue_note after(std::chrono::milliseconds time) {
        return {.crashes = 2,
                .ran_for = time,
                .origin = {.exchange = "jobs", .routing_key = "resize.png"}};
    }

    TEST_CASE("takes along what the next worker must know") {
        const table headers{{"x-delivery-count", std::int64_t{1}},
                            {"task-crashes", std::int64_t{1}},
                            {"task-error", "earlier"},
                            {"CC", "others"}};
        spec::basic::properties original;
        original.headers = headers.view();
        original.priority = 4;
        const task_copy copy(original, after(std::chrono::seconds{1}), "id", "guest");
        const auto properties = copy.properties();
        const table_view found = headers_of(properties);
        CHECK(names_of(found) == std::vector<std::string>{"task-error", "task-crashes",
                                                          "task-redelivered", "task-exchange",
                                                          "task-routing-key"});
        CHECK(found.find("task-crashes")->as_integer() == 2);
        CHECK(found.find("task-redelivered")->as_bool() == true);
        CHECK(text_of(found, "task-exchange") == "jobs");
        CHECK(properties.message_id == "id");
        CHECK(properties.priority == 4);
        CHECK(properties.delivery_mode == 2);
    }

    TEST_CASE("lives no longer than the original, but is not born dead") {
        spec::basic::properties original;
        original.expiration = "60000";
        const auto left = [&original](std::chrono::milliseconds ran_for) {
            return std::string(
                *task_copy(original, after(ran_for), "id", "guest").properties().expiration);
        };
        CHECK(left(std::chrono::seconds{20}) == "40000");
        CHECK(left(std::chrono::hours{1}) == "1");
    }

    TEST_CASE("for a lease names its queue and its turn, and does not expire") {
        spec::basic::properties original;
        original.expiration = "60000";
        task_copy copy(original, after(std::chrono::hours{1}), "id", "guest");
        copy.put_on_lease("q.lease.1", 1);
        copy.put_on_lease("q.lease.1", 2);
        const auto properties = copy.properties();
        const table_view found = headers_of(properties);
        CHECK_FALSE(properties.expiration.has_value());
        CHECK(names_of(found) == std::vector<std::string>{"task-crashes", "task-redelivered",
                                                          "task-exchange", "task-routing-key",
                                                          "task-lease", "task-lease-turn"});
        CHECK(text_of(found, "task-lease") == "q.lease.1");
        CHECK(found.find("task-lease-turn")->as_integer() == 2);
        // Its lease is over when it is copied again.
        const task_copy next(properties, after(std::chrono::hours{1}), "id", "guest");
        CHECK(text_of(headers_of(next.properties()), "task-lease") == "absent");
        CHECK(text_of(headers_of(next.properties()), "task-lease-turn") == "absent");
    }

    TEST_CASE("of a task that never began says nothing of a run") {
        const task_copy copy({}, requeue_note{}, "", "guest");
        CHECK(names_of(headers_of(copy.properties())) ==
              std::vector<std::string>{"task-exchange", "task-routing-key"});
        CHECK_FALSE(copy.properties().message_id.has_value());
    }
}

} // namespace taskwire::tools

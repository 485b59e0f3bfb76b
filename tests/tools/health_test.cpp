#include <health/address.hpp>
#include <health/metrics.hpp>
#include <health/queue_health.hpp>
#include <health/request.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::health {

using namespace std::chrono_literals;

TEST_CASE("a request is read when its head is complete") {
    const auto read = [](std::string_view bytes) {
        return parse_request(bytes).value_or(request{-1});
    };
    CHECK(read("GET /ready HTTP/1.1\r\nHost: a\r\n").refusal == -1);
    CHECK(read("GET /ready?a=b HTTP/1.1\r\nHost: a\r\n\r\n").path == "/ready");
    CHECK(read("HEAD / HTTP/1.0\n\n").method == "HEAD");
    CHECK(read("POST / HTTP/1.1\r\n\r\n").refusal == 405);
    CHECK(read("PRI * HTTP/2.0\r\n\r\n").refusal == 400);
    CHECK(read("nonsense\n\n").refusal == 400);
    CHECK(read(std::string(8192, 'x')).refusal == 431);

    SUBCASE("empty lines before it are skipped, up to the limit of the head") {
        CHECK(read("\r\n\r\n").refusal == -1);
        CHECK(read("\r\n\r\nGET /live HTTP/1.1\r\n\r\n").path == "/live");
        CHECK(read(std::string(8192, '\n')).refusal == 431);
    }
    SUBCASE("its target may be in absolute form") {
        CHECK(read("GET http://worker:80/live?a=/b HTTP/1.1\r\n\r\n").path == "/live");
        CHECK(read("GET HTTPS://[::1]/live HTTP/1.1\r\n\r\n").path == "/live");
        CHECK(read("GET http://worker?a=/live HTTP/1.1\r\n\r\n").path == "/");
        CHECK(read("GET ftp://worker/live HTTP/1.1\r\n\r\n").refusal == 400);
        CHECK(read("GET  HTTP/1.1\r\n\r\n").refusal == 400);
    }
    SUBCASE("only OPTIONS may ask about the whole server") {
        CHECK(read("OPTIONS * HTTP/1.1\r\n\r\n").path == "/");
        CHECK(read("GET * HTTP/1.1\r\n\r\n").refusal == 400);
    }
}

TEST_CASE("an address is a port of loopback, a host and a port, or a path") {
    const auto read = [](std::string_view text) {
        address result;
        return parse_address(text, result).empty() ? result.text() : "refused";
    };
    CHECK(read("8080") == "127.0.0.1:8080");
    CHECK(read("[::]:80") == "[::]:80");
    CHECK(read("./a:1") == "./a:1");
    CHECK(read("unix:a") == "a");
    for (const char* each : {"0", "65536", ":80", "host", "http://host:80", "unix:"})
        CHECK(read(each) == "refused");
    CHECK(read(std::string(108, '/')) == "refused");
}

TEST_CASE("a queue is judged by what lasts") {
    queue_health queue(10s);
    const queue_health::clock::time_point begin{1h};
    const auto after = [&](queue_counts counts, queue_use first, queue_use then) {
        queue.on_counts(counts, first, begin);
        CHECK(queue.problem(begin + 2s).empty());
        queue.on_counts(counts, then, begin + 10s);
        return queue.problem(begin + 10s);
    };
    SUBCASE("the broker has dropped the consumer") {
        CHECK(after({0, 0}, {true}, {true}) == "reports no consumers");
    }
    SUBCASE("the worker rests") {
        CHECK(after({5, 0}, {}, {}).empty());
    }
    SUBCASE("a slot is idle") {
        CHECK(after({5, 1}, {true, true}, {true, true}).starts_with("has had tasks ready for 10s"));
    }
    SUBCASE("a slot is idle between tasks") {
        CHECK(after({5, 1}, {true, true}, {true, true, 9}).empty());
    }
    SUBCASE("it is away, or the user may not ask") {
        queue.on_asked(begin);
        queue.on_refused(true);
        queue.on_asked(begin + 2s);
        CHECK(queue.problem(begin + 3s) == "does not answer");
        queue.on_refused(false);
        CHECK(queue.problem(begin + 3s).empty());
    }
}

TEST_CASE("a count that cannot be refreshed is unknown") {
    queue_health queue(10s);
    const queue_health::clock::time_point begin{1h};
    queue.on_counts({7, 0}, {true}, begin); // no consumer, as a busy leader may say once
    queue.on_asked(begin + 2s);
    CHECK(queue.ready(begin + 4s) == 7);
    CHECK_FALSE(queue.ready(begin + 5s));
    CHECK(queue.problem(begin + 5s) == "does not answer");
    queue.on_counts({3, 1}, {true}, begin + 9s);
    CHECK(queue.ready(begin + 9s) == 3);
}

TEST_CASE("a label is quoted, and a bucket includes its bound") {
    metrics counts;
    counts.add_queue(R"(a"b\)");
    counts.on_event({.end = {.wall_time = 50ms}, .exit_status = 0});
    const std::string text = counts.render({.tasks = {task_counts{}}});
    CHECK(text.find(R"({queue="a\"b\\",le="0.01"} 0)") != std::string::npos);
    CHECK(text.find(R"(le="0.05"} 1)") != std::string::npos);
}

} // namespace taskwire::tools::health

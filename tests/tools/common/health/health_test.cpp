#include <common/health/address.hpp>
#include <common/health/request.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::health {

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
        const auto result = parse_address(text);
        return result ? result->text() : "refused";
    };
    CHECK(read("8080") == "127.0.0.1:8080");
    CHECK(read("[::]:80") == "[::]:80");
    CHECK(read("./a:1") == "./a:1");
    CHECK(read("unix:a") == "a");
    for (const char* each : {"0", "65536", ":80", "host", "http://host:80", "unix:"})
        CHECK(read(each) == "refused");
    CHECK(read(std::string(108, '/')) == "refused");
}

} // namespace taskwire::tools::health

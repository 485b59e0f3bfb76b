#include "tools/support/delivered.hpp"

#include <common/encoding/base64.hpp>
#include <common/task_format/task_line.hpp>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <string>

using namespace taskwire;
using namespace taskwire::tools;

namespace {

std::string body_member(std::string_view body) {
    std::string out;
    append_body_member(out, body);
    return out;
}

} // namespace

TEST_CASE("a task's line has its body, properties and headers") {
    const table headers{{"taskwire-sequence", 1},
                        {"to", "a\"n"},
                        {"x-death", 1},
                        {"list", array{-1, true}},
                        {"raw", "\xff"}};
    const spec::basic::properties all{.content_type = "a/b",
                                      .content_encoding = "e",
                                      .headers = headers.view(),
                                      .priority = 7,
                                      .correlation_id = "c",
                                      .reply_to = "r",
                                      .expiration = "500",
                                      .message_id = "m",
                                      .timestamp = 12,
                                      .type = "t",
                                      .user_id = "u",
                                      .app_id = "a"};
    std::string out = "before ";
    append_task_line(out, delivered_with(all, true));
    CHECK(out == R"(before {"body":"task","id":"m","type":"t","content_type":"a/b",)"
                 R"("content_encoding":"e","correlation_id":"c","reply_to":"r","priority":7,)"
                 R"("expiration":"500","user_id":"u","app_id":"a","timestamp":12,)"
                 R"("headers":{"to":"a\"n","list":[-1,true],"raw":"\ufffd"},)"
                 R"("delivery":{"exchange":"","routing_key":"q","redelivered":true,)"
                 R"("headers_base64":"AnRvUwAAAANhIm4EbGlzdEEAAAAHSf////90AQNyYXdTAAAAAf8="}})");
    append_task_line(out.erase(), delivered_with({}, false, ""));
    CHECK(out == R"({"body":"","delivery":{"exchange":"","routing_key":"q","redelivered":false}})");
}

TEST_CASE("originals are printed only for what JSON does not hold exactly") {
    const auto originals = [](const table& headers, const char* id = "m") {
        std::string out;
        append_originals_member(out, {.headers = headers.view(), .message_id = id});
        return out;
    };
    CHECK(originals({}, "\x80\x01") == R"(,"delivery":{"id_base64":"gAE="})");
    CHECK(originals({{"n", std::uint8_t{7}}}) == R"(,"delivery":{"headers_base64":"AW5CBw=="})");
    CHECK(originals({{"ö", array{"ö", std::int64_t{1}, -1, 0.5, true, nullptr, table{}}},
                     {"x-death", timestamp{1}}})
              .empty());
}

TEST_CASE("a task's line holds nothing that a terminal obeys") {
    CHECK(body_member("\x1b\x7f\xc2\x9b\r\n\t\\ö") == R"("body":"\u001b\u007f\u009b\r\n\t\\ö")");
}

TEST_CASE("backspace and form feed are written as numbers, and their look-alikes are not") {
    CHECK(body_member("\b\f\\b\\f\xc2\xa0") == R"("body":"\u0008\u000c\\b\\f)"
                                               "\xc2\xa0\"");
}

TEST_CASE("a task's line repeats a repeated header, and escapes nested text to ASCII") {
    const table headers{{"a", "ö"}, {"a", array{"ö"}}};
    std::string out;
    append_task_line(out, delivered(headers));
    CHECK(out.find(R"("headers":{"a":"ö","a":["\u00f6"]},)") != std::string::npos);
}

TEST_CASE("a body is text if nlohmann-json takes it for UTF-8") {
    for (int first = 0x80; first <= 0xff; ++first) {
        for (const char second : std::string_view("\x7f\x80\x8f\x90\x9f\xa0\xbf\xc0")) {
            for (const char* rest : {"", "\x80", "\xbf\xbf", "\x80x"}) {
                const std::string body = std::string{static_cast<char>(first), second} + rest;
                const auto line = nlohmann::json::parse("{" + body_member(body) + "}");
                const bool is_text = nlohmann::json::accept('"' + body + '"');
                REQUIRE(line.contains("body_base64") != is_text);
                REQUIRE(line.value("body", body) == body);
            }
        }
    }
}

TEST_CASE("a body of any length is escaped as by nlohmann-json") {
    for (std::size_t size = 0; size < 1'100; ++size) {
        for (const char* special : {"\"", "\\", "\x1f", "ö"}) {
            const std::string body = std::string(size, ' ') + special + std::string(size % 40, '~');
            REQUIRE(body_member(body) == R"("body":)" + nlohmann::json(body).dump());
        }
    }
}

TEST_CASE("base64 as in RFC 4648, section 10") {
    std::string out;
    for (const auto& each :
         {std::pair{"", ""}, {"f", "Zg=="}, {"fo", "Zm8="}, {"foobar", "Zm9vYmFy"}}) {
        append_base64(out.erase(), each.first);
        CHECK(out == each.second);
        CHECK((decode_base64(each.second, out) && out == each.first));
    }
    CHECK((decode_base64("-_\r\n8", out) && out == "\xfb\xff"));
    for (const char* wrong : {"Z", "Zg==Zg==", "Z g=", "Zg!="})
        CHECK_FALSE(decode_base64(wrong, out));
}

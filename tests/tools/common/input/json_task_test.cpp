#include "tools/support/delivered.hpp"

#include <common/input/json_task.hpp>
#include <common/task_format/task_line.hpp>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <string>

using namespace taskwire;
using namespace taskwire::tools;

namespace {

/// The body; or "COLUMN: what is wrong".
std::string read_as_task(std::string_view line, const task_defaults& options = {}) {
    json_task_reader reader(options);
    const auto fault = reader.read(line);
    return fault ? std::to_string(column_of(line, fault->at)) + ": " + fault->text
                 : std::string(reader.body());
}

} // namespace

TEST_CASE("a body that is no string stays as it is written") {
    const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
    for (const std::string body : {R"({"b": 1.50, "headers":{"a":"}"}})", "-1e3", "true",
                                   "123456789012345678901234567890", deep.c_str()}) {
        CHECK(read_as_task(R"({"body":)" + body + "}") == body);
        CHECK(read_as_task(R"( { "id" : 7 , "body" : )" + body + R"( ,"at":null} )") == body);
    }
}

TEST_CASE("a bad line is told with its column and cause") {
    const std::pair<std::string, std::string> cases[] = {
        {R"({"body":"öö",})", "14: not JSON: unexpected '}'"},
        {"{", "2: not JSON: unexpected end of input"},
        {R"({"body":"a"}{})", "13: not JSON"},
        {R"({"body":"a"})" + std::string(1, '\0') + "{}", "13: not JSON: a NUL"},
        {"{\"body\":\"\xf6\"}", "10: not JSON: invalid string: ill-formed UTF-8"},
        {"[{}]", "1: a task must be an object"},
        {"17", "1: a task is an object"},
        {R"({"body":null})", R"(1: "body" or "body_base64" is missing)"},
        {R"({"body":1, "dealy":1})", R"(12: "dealy": no such field; did you mean "delay"?)"},
        {R"({"id":1,"id":2})", R"(9: "id": is given twice)"},
        {R"({"body":1,"body_base64":""})", R"(11: "body_base64": give either)"},
        {R"({"body_base64":"?"})", R"(2: "body_base64": must be a string in base64)"},
        {R"({"priority":256})", R"(2: "priority": must be a whole number from 0 to 255)"},
        {R"({"priority":1.5})", R"(2: "priority": must be a whole)"},
        {R"({"id":[]})", R"(2: "id": must be a string)"},
        {R"({"id":")" + std::string(256, 'x') + "\"}", R"(2: "id": must not be longer)"},
        {R"({"headers":[1]})", R"(2: "headers": must be an object)"},
        {R"({"headers":{"CC":["q"]}})", R"(2: "headers": CC and BCC)"},
        {R"({"headers":{"n":9223372036854775808}})", "36: a header's number"},
        {R"({"headers":{")" + std::string(256, 'x') + "\":1}}", "270: a header's name"},
        {R"({"headers":{"n":)" + std::string(32, '['), "48: headers must not nest"},
        {R"({"id":1,"delivery":{"id_base64":"?"}})", R"(9: "delivery": "id_base64" must be a str)"},
        {R"({"headers":{},"delivery":{"headers_base64":"AQ"}})",
         R"(15: "delivery": "headers_base64" must be an AMQP)"},
        {R"({"ttl":0})", R"(2: "ttl": 0 would)"},
        {R"({"at":"noon"})", R"(2: "at": 'noon' is not a time)"},
        {R"({"delay":1,"at":1})", R"(12: "at": give either)"},
        {R"({"body":1,"delay":1,"ttl":1})", "21: a delay and a ttl"},
        {R"({"routing_key":"k"})", R"(2: "routing_key": needs --exchange)"}};
    for (const auto& each : cases)
        CHECK(read_as_task(each.first).substr(0, each.second.size()) == each.second);
    task_defaults routed;
    routed.exchange = "e";
    CHECK(read_as_task(R"({"body":1,"delay":1})", routed).starts_with("11: a delay needs a QUEUE"));
}

TEST_CASE("headers that cannot fit a frame are refused before the rest of the line is read") {
    const task_defaults options;
    json_task_reader reader(options, 4096);
    for (const auto& [start, element] : {std::pair{R"({"h":[)", "0,"},
                                         {R"({"h":[)", "0.5,"},
                                         {R"({"h":[[)", "{},"},
                                         {"{", R"("":null,)"}}) {
        std::string line = std::string(R"({"body":1,"headers":)") + start;
        while (line.size() < 100'000)
            line += element;
        const line_fault fault = reader.read(line).value_or(line_fault{});
        CHECK(fault.is_too_large);
        CHECK(fault.text.starts_with(R"("headers": must fit into one frame of 4096 bytes)"));
    }
}

TEST_CASE("a damaged line is refused, or has the body that a whole parse finds") {
    const std::string good = R"({"id":12,"headers":{"a":[1,{"b":"c"}]},"body":[1.5,"x"],"ttl":3})";
    const task_defaults options;
    json_task_reader reader(options);
    int taken = 0;
    for (std::size_t at = 0; at < good.size(); ++at) {
        for (const char each : std::string_view("{}[]\",:\\ 0-e\xff")) {
            for (const std::size_t count : {0U, 1U, 4U, 99U}) {
                const std::string line = std::string(good).replace(at, count, 1, each);
                if (reader.read(line))
                    continue;
                ++taken;
                REQUIRE(nlohmann::json::parse(reader.body()) ==
                        nlohmann::json::parse(line).at("body"));
            }
        }
    }
    CHECK(taken > 100);
}

TEST_CASE("the line of a worker gives the task again, without its attempts") {
    const table headers{{"to", "ann"}, {"task-attempt", 5}};
    const spec::basic::properties all{
        "a/b", "e", headers.view(), 2, 7, "c", "r", "500", "m", 12, "t", "u", "a"};
    std::string line;
    append_task_line(line, delivered_with(all, true, "\xff\n"));
    const task_defaults options;
    json_task_reader reader(options);
    REQUIRE_FALSE(reader.read(line));
    CHECK(reader.body() == "\xff\n");
    const spec::basic::properties& read = reader.settings().properties;
    CHECK((read.message_id == "m" && read.expiration == "500" && read.timestamp == 12U));
    CHECK((read.headers == table{{"to", "ann"}}.view()));
    CHECK_FALSE(read.user_id);
}

TEST_CASE("escaped texts outlive each other, and no line has the settings of the last") {
    const task_defaults options;
    json_task_reader reader(options);
    for (const char* line : {R"({"id":"a\n","body":"b\n","type":"c\n"})",
                             R"({"\u0069d":"a\n","body":"b\n","type":"c\n"})"}) {
        REQUIRE_FALSE(reader.read(line));
        CHECK(reader.settings().properties.message_id == "a\n");
        CHECK(reader.body() == "b\n");
        REQUIRE_FALSE(reader.read(R"({"body":1})"));
        CHECK_FALSE(reader.settings().properties.type);
    }
}

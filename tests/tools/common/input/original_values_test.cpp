#include "tools/support/delivered.hpp"

#include <common/encoding/table_json.hpp>
#include <common/input/json_task.hpp>
#include <common/task_format/task_line.hpp>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <cstdint>
#include <limits>
#include <string>

using namespace taskwire;
using namespace taskwire::tools;

namespace {

std::string worker_line(const spec::basic::properties& properties) {
    std::string line;
    append_task_line(line, delivered_with(properties));
    return line;
}

/// Reads lines as a producer with the default frame size does.
struct line_reader {
    task_defaults options;
    json_task_reader reader{options, 131'072};
    std::string line;

    const spec::basic::properties& properties_of(std::string text) {
        line = std::move(text);
        REQUIRE(reader.read(line).value_or(line_fault{}).text == "");
        return reader.settings().properties;
    }
    table headers_of(std::string text) {
        return table(properties_of(std::move(text)).headers.value_or(table_view{}));
    }
};

} // namespace

TEST_CASE("round trip: binary properties keep their bytes") {
    const std::string longest(255, '\xff');
    const spec::basic::properties sent{.content_type = "\x81",
                                       .content_encoding = "\x82",
                                       .correlation_id = longest,
                                       .reply_to = "\x83",
                                       .message_id = "\x80\x01",
                                       .type = "t\xc3",
                                       .app_id = "\xed\xa0\x80"};
    line_reader input;
    const auto& read = input.properties_of(worker_line(sent));
    using all = spec::basic::properties;
    for (const auto text : {&all::content_type, &all::content_encoding, &all::correlation_id,
                            &all::reply_to, &all::message_id, &all::type, &all::app_id})
        CHECK((read.*text == sent.*text));
}

TEST_CASE("round trip: every field type keeps its type and value, at any depth") {
    using int64_limits = std::numeric_limits<std::int64_t>;
    const array values{true,
                       nullptr,
                       "text",
                       "\xff",
                       table_value::bytes("text"),
                       std::int8_t{-1},
                       std::uint8_t{1},
                       std::int16_t{-1},
                       std::uint16_t{1},
                       1,
                       -1,
                       1U,
                       std::int64_t{1},
                       std::int64_t{-1},
                       int64_limits::min(),
                       int64_limits::max(),
                       0.1F,
                       0.1,
                       1.0,
                       -0.0,
                       1e300,
                       decimal{2, 150},
                       decimal{255, -1},
                       timestamp{1'700'000'000},
                       table{},
                       array{}};
    line_reader input;
    for (const field_value& value : values.view()) {
        CAPTURE(static_cast<char>(value.kind()));
        array list;
        list.append(value);
        for (const table& sent : {table{{"h", value}}, table{{"h", table{{"list", list}}}}})
            CHECK((input.headers_of(worker_line({.headers = sent.view()})) == sent));
    }
}

TEST_CASE("round trip: binary and repeated names survive, also through a JSON parser") {
    line_reader input;
    for (const table& sent :
         {table{{"\x80", "a"}, {"\x81", "b"}}, table{{"n", "a"}, {"n", "b"}},
          table{{"t", table{{"\x80", "a"}, {"\x81", "b"}, {"n", "c"}, {"n", "d"}}}}}) {
        const std::string line = worker_line({.headers = sent.view()});
        CHECK((input.headers_of(line) == sent));
        CHECK((input.headers_of(nlohmann::json::parse(line).dump()) == sent));
    }
}

TEST_CASE("round trip: what a filter changes or removes wins, and the rest keeps its original") {
    const table sent{{"changed", "\xff"},
                     {"deep", table{{"list", array{timestamp{1}, 2}}, {"raw", "\xfe"}}},
                     {"removed", "\xfd"},
                     {"same", decimal{1, 5}},
                     {"task-attempt", 3}};
    auto line = nlohmann::json::parse(
        worker_line({.headers = sent.view(), .message_id = "\x80", .type = "\x81"}));
    line["id"] = "new";
    line.erase("type");
    line["headers"]["added"] = true;
    line["headers"]["changed"] = "text";
    line["headers"]["deep"]["list"][1] = "two";
    line["headers"]["deep"]["list"].push_back(false);
    line["headers"].erase("removed");
    line_reader input;
    const auto& read = input.properties_of(line.dump());
    CHECK((read.message_id == "new" && !read.type));
    const table expected{
        {"added", true},
        {"changed", "text"},
        {"deep", table{{"list", array{timestamp{1}, "two", false}}, {"raw", "\xfe"}}},
        {"same", decimal{1, 5}}};
    CHECK((read.headers == expected.view()));
}

TEST_CASE("round trip: headers that fill a frame fit again, although JSON widens them") {
    array small;
    for (int i = 0; i < 4'000; ++i)
        small.append(std::int8_t{1});
    const table sent{{"h", small}};
    const std::string line = worker_line({.headers = sent.view()});
    const task_defaults options;
    json_task_reader reader(options, 8192);
    REQUIRE_FALSE(reader.read(line));
    CHECK((reader.settings().properties.headers == sent.view()));
}

TEST_CASE("a table becomes JSON in linear time") {
    // Quadratic code would need minutes here.
    table fields;
    for (int i = 0; i < 100'000; ++i)
        fields.append(std::to_string(i), true);
    CHECK(to_json(fields.view()).size() == 100'000);
    CHECK(survives_json(fields.view()));
}

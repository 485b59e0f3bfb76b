#include "tools/support/delivered.hpp"

#include <common/task_format/task_selection.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools {

TEST_CASE("a body pattern has wildcards and anchors, and is otherwise literal") {
    const std::string_view body = "{\"to\":[a*b]} $5\n";
    for (const char* each : {"to", "*", "^{", "5$", "^{*5$", "\":[a", "a\\*b", "t**]", "$5", "\\$"})
        CHECK_MESSAGE(contains_pattern(body, each), std::string(each));
    for (const char* each : {"TO", "^to", "to$", "t.", "t\\*b", "b*a", "5*5$", "^{*{", "^$", "\\"})
        CHECK_FALSE_MESSAGE(contains_pattern(body, each), std::string(each));
    CHECK(contains_pattern("17", "^17$"));
    CHECK_FALSE(contains_pattern("1717", "^17$"));
    CHECK(contains_pattern({}, "^$"));
    CHECK(contains_pattern(std::string_view("a\0b", 3), "a*b"));
}

TEST_CASE("a pattern that would backtrack for ever ends on a large body") {
    std::string pattern;
    while (pattern.size() + 2 < task_selection::pattern_size_max)
        pattern += "a*";
    CHECK_FALSE(contains_pattern(std::string(std::size_t{16} << 20U, 'a'), pattern + "b"));
}

TEST_CASE("an id selects its task as it is printed, but never as a prefix") {
    task_selection selection;
    selection.ids = task_selection::name_set{"1234", "a?b", "89abcdef"};
    for (const char* each : {"1234", "a\tb", "0193d5c0-0000-7000-8000-456789abcdef"})
        CHECK(selection.find_id(each) != nullptr);
    for (const char* each : {"12345", "axb", "order-89abcdef"})
        CHECK(selection.find_id(each) == nullptr);
}

TEST_CASE("a task must have all headers of a selection") {
    const task_selection selection{.headers = {{"customer", "7"}, {"kind", "mail"}}};
    const auto matches = [&selection](std::string_view customer, std::string_view kind) {
        table headers;
        headers.append("customer", customer).append("other", "x");
        if (!kind.empty())
            headers.append("kind", kind);
        return selection.matches(delivered(headers));
    };
    CHECK(matches("7", "mail"));
    CHECK_FALSE(matches("8", "mail"));
    CHECK_FALSE(matches("7", "invoice"));
    CHECK_FALSE(matches("7", ""));
}

TEST_CASE("a selection reaches a worker unchanged, or not at all") {
    task_selection sent{.headers = {{"a", "1"}}, .reply_queues = {"r"}, .body_pattern = "x*"};
    CHECK(parse_selection(to_json(sent)) == sent);
    sent.ids.emplace();
    CHECK(parse_selection(to_json(sent)) == sent);
    for (const char* each : {"[]", R"({"ids":"a"})", R"({"ids":[1]})", R"({"ids":null})",
                             R"({"headers":{"a":1}})", R"({"newer":1})"})
        CHECK_FALSE(parse_selection(nlohmann::ordered_json::parse(each)).has_value());
    sent.body_pattern.resize(task_selection::pattern_size_max + 1, 'x');
    CHECK_FALSE(parse_selection(to_json(sent)).has_value());
}

} // namespace taskwire::tools

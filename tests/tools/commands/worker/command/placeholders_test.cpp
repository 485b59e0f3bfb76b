#include <commands/worker/command/placeholders.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::worker {

namespace {

std::string filled(const std::string& text, std::string_view body,
                   const placeholder_syntax& syntax = {}) {
    const std::pair<std::string, std::string> field{"{.b c}", "field"};
    const placeholder_values values{body, "/tmp/x", "42", "3", "8", {&field, 1}};
    return replace_placeholders(find_placeholders(text, syntax), [&](const placeholder& each) {
        return std::string(values.at(each));
    });
}

} // namespace

TEST_CASE("each placeholder has its value, which is not searched again") {
    CHECK(filled("{}{} --to={id} {attempt}/{slot} {file} {.b c}", "{id}") ==
          "{id}{id} --to=42 3/8 /tmp/x field");
}

TEST_CASE("the parts of a path are those of GNU parallel") {
    const auto parts = [](std::string_view path) { return filled("{.}|{/}|{//}|{/.}", path); };
    CHECK(parts("a.d/b.tar.gz") == "a.d/b.tar|b.tar.gz|a.d|b.tar");
    CHECK(parts("a.d/b") == "a.d/b|b|a.d|b");
    CHECK(parts("b.") == "b|b.|.|b");
    CHECK(parts(".rc") == "|.rc|.|");
    CHECK(parts("/b") == "/b|b|/|b");
    CHECK(parts("a//b//") == "a//b//||a|");
    CHECK(parts("a/") == "a/||.|");
    CHECK(parts("/") == "/||/|");
    CHECK(parts("") == "||.|");
}

TEST_CASE("other braces are not placeholders") {
    for (const std::string text :
         {"", "{", "}", "{x}", "{ }", "{id", "{.a", "${id}", "${#}", "{{.}}", "{{.Id}}"})
        CHECK(filled(text, "body") == text);
    CHECK(filled("{{}} {{id}} ${} {.a {.b c}", "body") == "{body} {42} $body {.a field");
}

TEST_CASE("the syntax renames the body, and turns placeholders off") {
    CHECK(filled("{} % {id} {.} {.a%}", "b.c", {"%", false, false}) == "{} b.c 42 {.} {.ab.c}");
    CHECK(filled("{} {id} {.}", "b.c", {""}) == "{} {id} {.}");
}

} // namespace taskwire::tools::worker

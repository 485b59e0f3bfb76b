#include <commands/worker/command/task_fields.hpp>

#include <commands/worker/command/placeholders.hpp>
#include <commands/worker/command/variables.hpp>

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

namespace {

/// Returns the text for the placeholder in `argument`, or all variables if it has none. On failure,
/// returns the error message.
std::string field_text(std::string_view body, const std::string& argument) {
    std::string text;
    const auto warn = [&text](const std::string& warning) { text += "[" + warning + "]"; };
    field_use use;
    for (const placeholder& each : find_placeholders(argument, {}).placeholders)
        use.paths.push_back(each.name.substr(2, each.name.size() - 3));
    const auto found = read_fields(body, {"command", argument}, use, warn);
    if (!found)
        return found.error();
    for (const std::string& each : found->variables)
        text += each + " ";
    return found->placeholders.empty() ? text : found->placeholders.front().second;
}

} // namespace

TEST_CASE("a field is its text, or its JSON as it is written") {
    const std::string body = R"({"s":"a\n\u00e4","n":1.50,"o":{"b":{"c":true}},"x.y":"dot",)"
                             R"("d":1,"d":2,"headers":{"n":1e99}})";
    CHECK(field_text(body, "{.s}") == "a\nä");
    CHECK(field_text(body, "-n={.n}!") == "1.50");
    CHECK(field_text(body, "{.o.b}") == R"({"c":true})");
    CHECK(field_text(body, "{.o.b.c}") == "true");
    CHECK(field_text(body, "{.x.y}") == "dot");
    CHECK(field_text(body, "{.d}") == "2");
    CHECK(field_text(body, "{.headers.n}") == "1e99");
}

TEST_CASE("a nested field or an element has a placeholder, and the variable that is recommended") {
    const std::string body =
        R"({"tags":[ "r\u00e9d" , 1.50,[true,[]],{"id":7}],"u":{"first name":"Ann"},"n[0]":"own"})";
    const std::pair<std::string, std::string> cases[] = {
        {"tags[0]", "réd"},  {"tags[1]", "1.50"},     {"tags[2][1]", "[]"},
        {"tags[3].id", "7"}, {"u.first name", "Ann"}, {"n[0]", "own"}};
    for (const auto& each : cases) {
        CHECK(field_text(body, "{." + each.first + "}") == each.second);
        const std::string variable = field_variable(each.first);
        for (const std::string& use : {"$" + variable, "${" + variable + ":-}"})
            CHECK(field_text(body, use).find(variable + "=" + each.second + " ") !=
                  std::string::npos);
    }
    CHECK(field_text(body, "{.tags[4]}") == "field 'tags[4]' is missing or null");
    CHECK(field_text(body, "{.tags[2][1][0]}").ends_with("is missing or null"));
    CHECK(field_text(R"({"a":{"b":1},"a_b":2})", "$TASK_FIELD_A_B").ends_with("_A_B=2 "));
    CHECK(field_text(R"({"a":{"b_c":1,"b":{"c":2}}})", "$TASK_FIELD_A_B_C")
              .starts_with("fields 'a.b_c' and 'a.b.c' have the same"));
}

TEST_CASE("a name in a path can be quoted") {
    const std::string body = R"({"x.y":{"z":1,"a.b":[1]},"p.q":1})";
    for (const std::string path :
         {R"("p.q")", R"(["p.q"])", R"("x.y".z)", R"("x.y"."a.b"[0])", R"("x.y"["z"])"}) {
        CHECK(field_text(body, "{." + path + "}") == "1");
        const std::string variable = field_variable(path);
        CHECK(field_text(body, "$" + variable).find(variable + "=1 ") != std::string::npos);
    }
    CHECK(field_text(R"({"p":{"q":1}})", R"({."p.q"})").ends_with("is missing or null"));
}

TEST_CASE("a field that cannot be passed is named") {
    CHECK(field_text(R"({"a":null})", "{.a}") == "field 'a' is missing or null");
    CHECK(field_text(R"({"a":"b"})", "{.a.b}") == "field 'a.b' is missing or null");
    CHECK(field_text(R"({"Path":1})", "{.path}").ends_with("did you mean 'Path'?"));
    CHECK(field_text(R"({"a":1})", "$TASK_FIELD_a").ends_with("variables are in upper case"));
    CHECK(field_text("[1]", "{.a}") == "the body is not a JSON object, so it has no field 'a'");
    CHECK(field_text("{", "").starts_with("the body is not a JSON object (not JSON: "));
    CHECK(field_text(R"({"a":"\u0000"})", "{.a}").starts_with("field 'a' contains NUL"));
    CHECK(field_text(R"({"a":")" + std::string(102'401, 'x') + "\"}", "$TASK_FIELD_A")
              .starts_with("field 'a' is larger than 100 KiB"));
}

TEST_CASE("a variable is required if the command line reads it without a default") {
    CHECK(field_text(R"({"first name":"Ann","b":null})", "${TASK_FIELD_B:-} ${TASK_FIELD_C+x}") ==
          "TASK_FIELD_FIRST_NAME=Ann ");
    for (const char* each : {"rm $TASK_FIELD_B/x", "${TASK_FIELD_B}", "${TASK_FIELD_B%.png}"})
        CHECK(field_text(R"({"b":null})", each) ==
              "the field for $TASK_FIELD_B is missing or null");
    const std::string twins = R"({"a b":1,"a_b":2})";
    CHECK(field_text(twins, "$TASK_FIELD_A_B").starts_with("fields 'a b' and 'a_b' have the same"));
    CHECK(field_text(twins, "").starts_with("[$TASK_FIELD_A_B is not set"));
}

} // namespace taskwire::tools::worker

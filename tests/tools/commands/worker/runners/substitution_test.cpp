#include <commands/worker/runners/substitution.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace std::string_literals;
using taskwire::tools::worker::placeholder_values;
using taskwire::tools::worker::substitute;
using taskwire::tools::worker::wants_file;

namespace {

using list = std::vector<std::string>;

list substituted(const list& argv, const placeholder_values& values) {
    const auto result = substitute(argv, "{}", values);
    CHECK(result.error_or("") == "");
    return result.value();
}

} // namespace

TEST_CASE("placeholders in arguments") {
    const placeholder_values values{
        .body = "bo dy;rm", .file = "/tmp/x", .id = "42", .attempt = 3, .slot = 8};
    CHECK(substituted({"cmd", "{}", "--to={id}", "{attempt}/{slot}", "{file}", "{}{}"}, values) ==
          list{"cmd", "bo dy;rm", "--to=42", "3/8", "/tmp/x", "bo dy;rmbo dy;rm"});
    CHECK(substituted({"cmd", "", "{", "}", "{x}", "{ }", "${id}", "{{}}", "{id"}, values) ==
          list{"cmd", "", "{", "}", "{x}", "{ }", "${id}", "{bo dy;rm}", "{id"});
    CHECK(substituted({}, values) == list{});
}

TEST_CASE("another placeholder for the body, or none at all") {
    const list find = {"find", "-exec", "rm", "{}", ";", "%", "{id}"};
    CHECK(substitute(find, "%", {.body = "/", .id = "42"}).value() ==
          list{"find", "-exec", "rm", "{}", ";", "/", "42"});
    CHECK(substitute(find, "", {.body = "/", .id = "42"}).value() == find);
}

TEST_CASE("a file is written only for who names it") {
    CHECK(wants_file({"cmd", "--in={file}"}, "{}"));
    CHECK_FALSE(wants_file({"cmd", "{}"}, "{}"));
    CHECK_FALSE(wants_file({"cmd", "{file}"}, ""));
    CHECK_FALSE(wants_file({"sh", "-c", "file=$1; gzip ${file}"}, "{}"));
}

TEST_CASE("a task does not choose the command") {
    CHECK(substituted({"{}", "{}"}, {.body = "rm"}) == list{"{}", "rm"});
}

TEST_CASE("what was put in is not looked at again") {
    CHECK(substituted({"cmd", "{}"}, {.body = "{id}{}", .id = "{}"}) == list{"cmd", "{id}{}"});
}

TEST_CASE("what an argument cannot hold") {
    const std::string nul = "a\0b"s;
    CHECK(substitute({"cmd", "{}"}, "{}", {.body = nul}).error_or("") ==
          "the body contains NUL, which no argument can; use stdin or {file}");
    CHECK(substituted({"cmd", "{file}"}, {.body = nul, .file = "/f"}) == list{"cmd", "/f"});
    const std::string most(131'071, 'x');
    CHECK(substituted({"cmd", "{}"}, {.body = most}) == list{"cmd", most});
    CHECK(substitute({"cmd", "{}"}, "{}", {.body = most + "x"}).error_or("") ==
          "the body has 128 KiB and makes an argument longer than the system's 128 KiB; use stdin "
          "or {file}");
    const auto refusal = substitute({"cmd", "-{}"}, "{}", {.body = most});
    CHECK_FALSE(refusal.error_or("").empty());
    CHECK_FALSE(refusal.has_value());
}

TEST_CASE("a task must not give an argument a leading dash") {
    const auto is_unfit = [](const list& argv, std::string_view text) {
        const std::vector<std::pair<std::string, std::string>> fields{{"{.a}", std::string(text)}};
        return !substitute(argv, "{}", {.body = text, .fields = fields}).has_value();
    };
    for (const char* text : {"--help", "-v", "-", "--", "-1x", "-inf", "-.", "-1e", "- a"})
        CHECK_MESSAGE(is_unfit({"gzip", "{}"}, text), text);
    for (const char* text : {"-1", "-0.5", "-.5", "-1e-3", "a-b", ""})
        CHECK_MESSAGE(!is_unfit({"gzip", "{}"}, text), text);
    for (const list& argv :
         {list{"gzip", "{.a}"}, list{"mv", "a", "{}.bak"}, list{"a", "{}", "--"}, list{"sh", "{}"},
          list{"sh", "-c", "{}"}, list{"env", "--", "gzip", "{}"},
          list{"sh", "script", "-c", "a", "{}"}})
        CHECK_MESSAGE(is_unfit(argv, "-v"), argv.at(1));
    for (const list& argv :
         {list{"gzip", "--", "a", "{}"}, list{"gzip", "./{}"}, list{"sudo", "gzip", "--", "{}"},
          list{"env", "--", "cp", "--", "a", "{}"}, list{"a", "--name={}"},
          list{"env", "sh", "-ec", "a", "sh", "{.a}"}})
        CHECK_MESSAGE(!is_unfit(argv, "-v"), argv.at(1));
    CHECK(is_unfit({"a", "{}-v"}, ""));
}

#include <commands/worker/runners/task_command.hpp>

#include <commands/worker/options/options.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace taskwire::tools::worker {

namespace {

using namespace std::string_literals;
using argument_list = std::vector<std::string>;

/// `arguments` follow the queue.
std::expected<task_command, std::string> command_for(argument_list arguments, std::string_view body,
                                                     const argument_list& environment = {}) {
    arguments.insert(arguments.begin(), "queue");
    worker_options options;
    parse_worker_options(arguments, options);
    return make_task_command(options, {body, "/tmp/x", "42"}, environment);
}

std::string unfitness(const argument_list& arguments, std::string_view body) {
    return command_for(arguments, body).error_or("");
}

} // namespace

TEST_CASE("values go into the arguments, but a task does not choose the command") {
    CHECK(command_for({"{}", "{}", "--to={id}"}, "a b;rm").value().argv ==
          argument_list{"{}", "a b;rm", "--to=42"});
}

TEST_CASE("a shell line gets a variable for each placeholder that it uses") {
    CHECK(command_for({"--shell", "a {/} {id} {/}"}, "b/c").value().environment ==
          argument_list{"TASK_PLACEHOLDER_1=c", "TASK_PLACEHOLDER_2=42"});
    CHECK(command_for({"--shell", "cat"}, "a\0b"s).value().environment.empty());
}

TEST_CASE("what an argument cannot hold") {
    const std::string most(131'071, 'x');
    for (const argument_list& command : {argument_list{"a", "{}"}, {"--shell", "a {}"}}) {
        CHECK(unfitness(command, "a\0b"s)
                  .ends_with("the body contains NUL, which no argument can; use stdin or {file}"));
        CHECK(unfitness(command, most + "x")
                  .ends_with("the body has 128 KiB and makes an argument longer than the system's "
                             "128 KiB; use stdin or {file}"));
    }
    CHECK(unfitness({"a", "{file}"}, "a\0b"s) == "");
    CHECK(command_for({"a", "{}"}, most).value().argv == argument_list{"a", most});
    CHECK(unfitness({"a", "-{}"}, most) != "");
}

TEST_CASE("a value must not look like an option") {
    for (const std::string text : {"--help", "-v", "-", "--", "-inf", "-X1"})
        CHECK_MESSAGE(unfitness({"gzip", "{}"}, text).contains("looks like an option"), text);
    for (const std::string text : {"-1", "-.5", "-3,20", "-05:00", "- call back", "a-b", ""})
        CHECK_MESSAGE(unfitness({"gzip", "{}"}, text) == "", text);
    for (const argument_list& command :
         std::vector<argument_list>{{"mv", "a", "{}.bak"},
                                    {"a", "{/}", "--"},
                                    {"sh", "{}"},
                                    {"sh", "-c", "{}"},
                                    {"env", "--", "gzip", "{}"},
                                    {"sh", "script", "-c", "a", "{}"},
                                    {"--shell", "a -- b; c \"{}\""},
                                    {"--shell", "a -- $(b {.})"}})
        CHECK_MESSAGE(unfitness(command, "-v") != "", command.at(1));
    for (const argument_list& command :
         std::vector<argument_list>{{"gzip", "--", "a", "{}"},
                                    {"gzip", "./{}"},
                                    {"sudo", "gzip", "--", "{}"},
                                    {"env", "--", "cp", "--", "a", "{}"},
                                    {"a", "--name={}"},
                                    {"env", "sh", "-ec", "a", "sh", "{}"},
                                    {"--shell", "x={}; [ -f {} ] && a -- {} <{} >{.}"}})
        CHECK_MESSAGE(unfitness(command, "-v") == "", command.at(1));
    CHECK(unfitness({"a", "{}-v"}, "") != "");
    CHECK(unfitness({"--fields", "a", "{.b}"}, R"({"b":"-v"})") != "");
}

TEST_CASE("a value that arithmetic would run is unfit, if the line names it") {
    const std::string body = R"-({"n":"2","code":"a[$(b)]","open":"a[","close":"$(b)]",)-"
                             R"-("link":"TASK_FIELD_CODE"})-";
    const auto is_unfit = [&body](const std::string& line) {
        return unfitness({"--fields", "--shell", line}, body).contains("arithmetic");
    };
    for (const std::string line : {"echo $((TASK_FIELD_CODE))", "[[ {.code} -gt 1 ]]",
                                   "echo $(({.open} + {.close}))", "echo $(({.link}))"})
        CHECK_MESSAGE(is_unfit(line), line);
    CHECK_FALSE(is_unfit("echo $(({.n} * 2))"));
    CHECK_FALSE(is_unfit("echo {.code}"));
    CHECK(unfitness({"bash", "-c", "echo $(($1))", "bash", "{}"}, "a[`b`]").contains("arithmetic"));
    CHECK_FALSE(command_for({"--shell", "((TASK_H_N))"}, "", {"TASK_H_N=a[`b`]"}).has_value());
}

TEST_CASE("a field's name in braces needs its dot, unless the command line names a field") {
    const std::string body = R"({"name":"a","id":7})";
    CHECK(unfitness({"--fields", "tee", "out/{name}"}, body).contains("write {.name}"));
    CHECK(unfitness({"--fields", "--shell", "a >{id}"}, body).contains("write {.id}"));
    CHECK(unfitness({"--fields", "--shell", "a {.id} >{name}"}, body).contains("write {.name}"));
    for (const argument_list& command :
         std::vector<argument_list>{{"--fields", "a", "{.name}", "{id}"},
                                    {"--fields", "--shell", "a $TASK_FIELD_NAME {id}"},
                                    {"--fields", "--shell", "jq '{name}'; a ${name} {{name}} {b}"},
                                    {"--fields", "--shell", "a {.name} {id} \\{name\\}"},
                                    {"--fields", "jq", "-c", "{name}"},
                                    {"--fields", "-I", "{}", "a", "{name}"}})
        CHECK_MESSAGE(unfitness(command, body) == "", command.back());
}

TEST_CASE("a script does not run without the variable of a field") {
    for (const std::string& text : {"\\u0000"s, std::string(102'401, 'x')}) {
        const std::string body = R"({"to":"a","text":")" + text + "\"}";
        CHECK(unfitness({"--fields", "./send"}, body).ends_with("add --stdin"));
        CHECK(unfitness({"--fields", "--stdin", "./send"}, body) == "");
        CHECK(unfitness({"--fields", "./send", "{.to}"}, body) == "");
    }
}

} // namespace taskwire::tools::worker

#include <commands/worker/command/inline_code.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

namespace {

using command_words = std::vector<std::string>;

/// The words that are code, with "stdin" for that.
command_words code_in(const command_words& command) {
    command_words code;
    for (const inline_code& each : find_inline_code(command))
        code.push_back(each.position < command.size() ? command[each.position] : "stdin");
    return code;
}

} // namespace

TEST_CASE("a shell's line is its first operand, if -c is among its options") {
    const auto lines = [](const command_words& command) { return find_shell_lines(command); };
    using positions = std::vector<std::size_t>;
    CHECK(lines({"sh", "-c", "a", "sh", "-c", "b"}) == positions{2});
    CHECK(lines({"env", "/bin/bash", "--norc", "-lc", "--", "a"}) == positions{5});
    CHECK(lines({"bash", "-eo", "pipefail", "+O", "x", "-c", "a"}) == positions{6});
    CHECK(lines({"bash", "--rcfile", "x", "-c", "-e", "a"}) == positions{5});
    CHECK(lines({"sh", "-c", "a", "sh", "ksh93", "-c", "b"}) == positions{2, 6});
    CHECK(lines({"sh", "script", "-c", "a"}).empty());
    CHECK(lines({"sh", "-c"}).empty());
    CHECK(lines({"ssh", "-c", "a"}).empty());
}

TEST_CASE("code is found however its interpreter is started") {
    for (const command_words& command :
         std::vector<command_words>{{"/usr/bin/python3.11", "-uc", "code", "a"},
                                    {"stdbuf", "-oL", "awk", "-F", ",", "code", "a"},
                                    {"gawk-5.2", "--assign", "a=1", "--posix", "code", "a"},
                                    {"gawk", "--source", "code", "a"},
                                    {"node", "--eval", "code", "a"},
                                    {"nodejs", "--require", "a", "-pe", "code"},
                                    {"php8.2", "--run", "code"},
                                    {"perl5.36-x86_64-linux-gnu", "-Mstrict", "-lane", "code"},
                                    {"docker", "exec", "box", "ruby", "-e", "code"},
                                    {"ssh", "-p", "22", "host", "-t", "code"}})
        CHECK_MESSAGE(code_in(command) == command_words{"code"}, command.front());
    for (const command_words& command : std::vector<command_words>{
             {"perl", "-leprint 1"}, {"python3", "-cprint(1)"}, {"node", "--eval=f()"}})
        CHECK(code_in(command) == command_words{command.back()});
}

TEST_CASE("an interpreter without code or a script reads its code from stdin") {
    for (const command_words& command : std::vector<command_words>{
             {"bash"}, {"sh", "-es", "a"}, {"python3", "-", "a"}, {"ssh", "host", "-T"}})
        CHECK_MESSAGE(code_in(command) == command_words{"stdin"}, command.front());
}

TEST_CASE("the arguments of a script are not code") {
    for (const command_words& command : std::vector<command_words>{{"perl", "job.pl", "-e", "a"},
                                                                   {"python3", "-m", "job", "a"},
                                                                   {"awk", "-f", "job", "a"},
                                                                   {"rsync", "-e", "ssh", "a", "b"},
                                                                   {"sha256sum", "-c", "a"},
                                                                   {"job", "", "1", "sh ash"}})
        CHECK_MESSAGE(code_in(command).empty(), command.front());
}

} // namespace taskwire::tools::worker

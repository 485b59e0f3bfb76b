#include <commands/worker/command/shell_syntax.hpp>

#include <doctest/doctest.h>

#include <array>
#include <random>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

namespace {

/// The words of all commands, such as "a,b;c".
std::string commands_in(std::string_view line) {
    std::string result;
    for (const simple_command& command : parse_shell_syntax(line).commands)
        for (const std::string& word : command.words)
            result += word + (&word == &command.words.back() ? ";" : ",");
    return result;
}

shell_quoting quoting_of_braces(std::string_view line) {
    return parse_shell_syntax(line).characters.at(line.find("{}")).quoting;
}

} // namespace

TEST_CASE("a line is split into commands and words") {
    CHECK(commands_in("a 'b c' \"d;\"e\\ f | g && h\ni & (j) # k") == "a,b c,d;e f;g;h;i;j;");
    CHECK(commands_in("x=1 y=(a b) job 2>&1 >out &>>log <in z=1 \\\n 2") == "job,z=1,2;");
    CHECK(commands_in("if ! time a; then { b; }; fi") == "a;b;};fi;");
    CHECK(commands_in("a \"$(b ')' `c`)\" <(d)") == "a,$(b ')' `c`),<(d);b,),`c`;c;d;");
    CHECK(commands_in("[[ a && (b < c) ]] || ((d << 1)); e $((f << 1)) ${g// /;}") ==
          "[[,a,b,c,]];e,$((f << 1)),${g// /;};");
    CHECK(commands_in("case a in b) c ;; esac") == "case,a,in,b;c;esac;");
    CHECK(commands_in("a <<-X | b\n\tc'\n\tX\nd {.\"e f\"}") == "a;b;d,{.\"e f\"};");
}

TEST_CASE("each character has its quoting") {
    for (const std::string line : {"a {}", "a 'b'{}", "a \"$(b {})\"", "a \"`b {}`\"", "a \\'{}",
                                   "# it's\na {}", "a $'\\''{}", "a b#{}", "a $# {}", "a >{}",
                                   "a <<'X'\n'\nX\nb {}", "a ${b:-{}}", "a \\${}"})
        CHECK_MESSAGE(quoting_of_braces(line) == shell_quoting::none, line);
    for (const std::string line :
         {"a \"{}\"", "a \"'{}'\"", "a \"$(b)\\\"{}\"", "a <<X\n'{}'\nX", "a \"${b:-{}}\""})
        CHECK_MESSAGE(quoting_of_braces(line) == shell_quoting::double_quotes, line);
    for (const std::string line : {"a '{}'", "a \\{}", "a \"\\{}\"", "a $'{}'", "a \"$(b '{}')\"",
                                   "a <<'X'\n{}\nX", "a <<\\X\n{}\nX", "a '\"{}"})
        CHECK_MESSAGE(quoting_of_braces(line) == shell_quoting::literal, line);
    CHECK(quoting_of_braces("a # {}") == shell_quoting::comment);
}

TEST_CASE("a line that reads its stdin by lines is recognized") {
    for (const std::string line :
         {"read x", "IFS=, read -r a b && job", "while read x; do :; done",
          "set -u; while IFS=';' read -ra x; do :; done", "cat | while IFS='|' read x; do :; done",
          "a | b; (while read x; do job <f; done) | c", "a || while read x; do :; done 3<f",
          "while read x; do while read y; do :; done <f; done", "\n# a\nread x"})
        CHECK_MESSAGE(reads_stdin_lines(parse_shell_syntax(line)), line);
    for (const std::string line :
         {"", "cat", "a; read x", "read x <f", "read -n 1 x", "echo 'while read x'",
          "a | while read x; do :; done", "cat f | (while read x; do :; done)",
          "while read x; do for y in a; do :; done; done < <(a)", "while read -rd , x; do :; done",
          "while read -u 3 x; do :; done", "while read -N 1 x; do :; done"})
        CHECK_MESSAGE(!reads_stdin_lines(parse_shell_syntax(line)), line);
}

TEST_CASE("the parser ends for any text") {
    static constexpr std::array tokens{"a", " ",  "\n", "'", "\"", "`",  "\\",  "$",  "(",  ")",
                                       "{", "}",  "{.", "<", ">",  "<<", "<<<", "-",  "|",  "&",
                                       ";", "[[", "]]", "#", "=",  "2",  "((",  "\t", "do", "$("};
    std::mt19937 random(145); // NOLINT: the same lines at each run
    for (int count = 0; count < 20'000; ++count) {
        std::string line;
        for (auto size = random() % 12; size > 0; --size)
            line += tokens.at(random() % tokens.size());
        REQUIRE(parse_shell_syntax(line).characters.size() == line.size());
    }
    std::string nested;
    while (nested.size() < 100'000)
        nested += "\"$(";
    CHECK(quoting_of_braces(nested + "{}") == shell_quoting::literal);
}

} // namespace taskwire::tools::worker

#include <commands/worker/command/arithmetic.hpp>

#include <doctest/doctest.h>

#include <string>

namespace taskwire::tools::worker {

TEST_CASE("each form of arithmetic is found") {
    for (const std::string line : {"echo $((a))", "((a))", "[[ a -gt 1 ]]", "echo $[a]", "a; let b",
                                   "declare -i a", "echo ${a:b}", "echo ${1: -b}", "echo ${a[b]}"})
        CHECK_MESSAGE(find_arithmetic(line) == arithmetic_use::expression, line);
    CHECK(find_arithmetic("echo ${a[0]}; let \"a[$b]++\"") == arithmetic_use::computed_subscript);
    for (const std::string line : {"", "[ $a -gt 1 ]", "echo ${a:-b} $(a) outlet http://a"})
        CHECK_MESSAGE(find_arithmetic(line) == arithmetic_use::none, line);
}

TEST_CASE("only a substitution in a subscript is code") {
    for (const std::string value : {"n[$(a)]", "1+n[`a`]", "n[\"]\"$(a)]", "n[${a@P}]"}) {
        CHECK_MESSAGE(may_run_as_code(value, arithmetic_use::expression), value);
        CHECK_MESSAGE(!may_run_as_code(value, arithmetic_use::none), value);
    }
    for (const std::string value : {"", "12", "$(a)", "Re[2]: $5 for `a`", "[bug] `a` [b]"})
        CHECK_MESSAGE(!may_run_as_code(value, arithmetic_use::expression), value);
    CHECK(may_run_as_code("$(a)", arithmetic_use::computed_subscript));
}

} // namespace taskwire::tools::worker

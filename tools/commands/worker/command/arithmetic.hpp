#pragma once

#include <string_view>

/// How a shell script uses arithmetic. In arithmetic, bash evaluates a variable's value as an
/// expression, so a value such as `n[$(command)]` runs that command.
namespace taskwire::tools::worker {

enum class arithmetic_use {
    none,
    expression,
    computed_subscript, // the script has a subscript with an expansion, as in `n[$i]`
};

/// These count as arithmetic: `((`, `[[`, `$[`, `let`, `declare` and its synonyms, a substring
/// expansion, and an array subscript.
arithmetic_use find_arithmetic(std::string_view script);

/// True if bash could run a part of `values` as a command. `values` is the concatenation, in order,
/// of the task's values that the script refers to, because one expression can combine several of
/// them.
bool may_run_as_code(std::string_view values, arithmetic_use use);

} // namespace taskwire::tools::worker

#pragma once

#include <string_view>

/// In arithmetic, bash takes a value for an expression, and runs the command in `n[$(command)]`.
namespace taskwire::tools::worker {

enum class arithmetic_use {
    none,
    expression,
    computed_subscript, // the line itself has the brackets, as in `n[$i]`
};

/// Counts `((`, `[[`, `$[`, `let`, `declare` with its synonyms, a substring and a subscript.
arithmetic_use find_arithmetic(std::string_view script);

/// `values` are those that the script names, joined in order: an expression can have several.
bool may_run_as_code(std::string_view values, arithmetic_use use);

} // namespace taskwire::tools::worker

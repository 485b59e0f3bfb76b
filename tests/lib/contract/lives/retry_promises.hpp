#pragma once

#include <optional>

#include "finding.hpp"
#include "history.hpp"
#include "plan.hpp"

/// When a handler that has thrown is called again. Each function checks one promise, and returns
/// nothing if that does not apply.
namespace taskwire::test::lives {

std::optional<finding> retries_pause(const plan& life, const history& past);
/// A delivery is retried in place only where the manual says so, and not beyond its last attempt.
std::optional<finding> retries_follow_the_options(const plan& life, const history& past);
std::optional<finding> batches_follow_the_options(const plan& life, const history& past);
std::optional<finding> retries_keep_order(const plan& life, const history& past);

} // namespace taskwire::test::lives

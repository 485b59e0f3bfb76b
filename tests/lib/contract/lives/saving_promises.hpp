#pragma once

#include <optional>
#include <string_view>

#include "finding.hpp"
#include "history.hpp"
#include "plan.hpp"

/// What the library does about a delivery limit. A promise returns nothing if it does not apply.
namespace taskwire::test::lives {

/// Names the reason why no client could have kept this message from exceeding its queue's limit, or
/// why the library was not supposed to save it. Empty if it should have been saved.
std::string_view excuse_for_discard(const plan& life, const history& past, int message);

std::optional<finding> last_attempts_are_hidden(const plan& life, const history& past);
/// The failed queue exists only if it was needed, and has only what belongs there.
std::optional<finding> copies_have_a_reason(const plan& life, const history& past);

} // namespace taskwire::test::lives

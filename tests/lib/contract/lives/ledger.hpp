#pragma once

#include <string_view>
#include <vector>

#include "finding.hpp"
#include "history.hpp"
#include "plan.hpp"

namespace taskwire::test::lives {

/// Names the reason if this broker cannot survive the plan, which must then be left out.
std::string_view broker_defect(const plan& life, const detail::broker_version& broker_version);

/// Checks what the manual promises for this plan. It knows nothing of how the library does it.
std::vector<finding> judge(const plan& life, const history& past);

/// True if a message that has not arrived counts against the library.
bool misses_messages(const plan& life, const history& past);

} // namespace taskwire::test::lives

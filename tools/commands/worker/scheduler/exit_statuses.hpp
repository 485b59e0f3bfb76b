#pragma once

#include <bitset>

namespace taskwire::tools::scheduling {

/// A set of exit statuses.
using exit_statuses = std::bitset<256>;

/// EX_TEMPFAIL of sysexits.h: the command asks for another time.
inline constexpr int status_try_later = 75;

} // namespace taskwire::tools::scheduling

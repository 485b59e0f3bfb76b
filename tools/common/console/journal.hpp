#pragma once

#include <string>
#include <string_view>

namespace taskwire::tools {

/// True if the descriptor is the stream to systemd's journal that $JOURNAL_STREAM names.
bool is_journal(int descriptor);

/// Prepares whole lines for stderr. If that is the journal, each line of an "error" or a "warning"
/// gets the prefix of its priority, which the journal removes; see sd-daemon(3).
/// *Thread safety*: any thread.
std::string with_journal_priority(std::string_view level, std::string lines);

} // namespace taskwire::tools

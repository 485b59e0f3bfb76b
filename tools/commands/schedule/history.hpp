#pragma once

#include <commands/schedule/zone.hpp>

#include <cstdint>
#include <map>
#include <vector>

namespace taskwire::tools::schedule {

/// All runs of an entry in (after, until] are published. An empty range marks the time from which
/// the entry was scheduled.
struct published_range {
    instant after;
    instant until;
};

/// The record of published runs that the schedulers of one queue share. It lists ranges rather than
/// each entry's last run, so a scheduler that skips runs, or whose clock is ahead, does not make
/// the other schedulers skip those runs.
struct history {
    std::uint64_t revision = 0; // if several histories are stored, the highest revision wins
    /// The ranges by entry key, which can have a suffix (see entry_history). Each key has at least
    /// one range, and the most recently written range comes last.
    std::map<std::string, std::vector<published_range>> ranges;

    /// The stored form, which docs/task-format.md describes.
    std::string encode() const;
    /// Parses the output of encode(). Returns nothing if `text` is malformed.
    static std::optional<history> decode(std::string_view text);
};

} // namespace taskwire::tools::schedule

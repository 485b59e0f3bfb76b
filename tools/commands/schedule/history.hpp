#pragma once

#include <commands/schedule/zone.hpp>

#include <cstdint>
#include <map>
#include <vector>

namespace taskwire::tools::schedule {

/// All runs of an entry in (after, until] are published. An empty range marks where the entry
/// started.
struct published_range {
    instant after;
    instant until;
};

/// What the schedulers of one queue share. It lists ranges rather than each entry's last run, so a
/// scheduler that skips runs, or whose clock is ahead, does not make the others skip them.
struct history {
    std::uint64_t revision = 0; // of several stored histories, the highest counts
    /// The keys are those of entry_history. Each key has at least one range, and the most recently
    /// written range comes last.
    std::map<std::string, std::vector<published_range>> ranges;

    /// The stored form, which docs/task-format.md describes.
    std::string encode() const;
    /// Nothing if `text` is not in that form.
    static std::optional<history> decode(std::string_view text);
};

} // namespace taskwire::tools::schedule

#pragma once

#include <bitset>
#include <cstdint>
#include <span>
#include <string_view>

#include <simulation/basics.hpp>

namespace taskwire::simulation {

/// A rule for which the program reports the share of seeds that have judged it.
struct counted_rule {
    const char* text;
    double percent_min; ///< a large run fails below this share
};

using rule_set = std::bitset<32>;

/// Which of a simulation's counted rules a seed has judged.
struct coverage {
    std::span<const counted_rule> rules;
    rule_set judged;
};

struct outcome {
    std::uint64_t hash = 0;   ///< of all that happened
    std::uint32_t events = 0; ///< steps of virtual time
    duration lasted{};        ///< virtual time
    coverage covered = {};
};

/// Runs the scenario that `seed` decides.
/// *Errors*: throws `failure` when a promise was broken.
outcome run(std::uint64_t seed, bool tracing);

/// A seed that once failed, and the bug that it found. It runs in every run of the tests. After a
/// change of what seeds decide it tests something else, so a bug also gets a test of its own.
struct regression {
    std::uint64_t seed;
    std::string_view found;
};

std::span<const regression> regressions();

} // namespace taskwire::simulation

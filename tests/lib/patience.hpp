#pragma once

#include <chrono>

namespace taskwire::test {

/// Far above what a loaded machine needs.
inline constexpr std::chrono::seconds patience{20};

} // namespace taskwire::test

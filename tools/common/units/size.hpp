#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// Parses a size from the command line: 100, 64K, 16M, 2G.
/// *Units*: bytes; K, M and G (of either case) are the binary ones, 1024 each.
/// *Errors*: returns what is wrong.
std::expected<std::uint64_t, std::string> parse_size(std::string_view text);

/// For people, in binary units: 100 bytes, 64 KiB, 1.5 MiB.
std::string format_size(std::uint64_t size);

/// The same value in the form that parse_size takes: 100, 64K, 16M.
std::string spell_size(std::uint64_t size);

} // namespace taskwire::tools

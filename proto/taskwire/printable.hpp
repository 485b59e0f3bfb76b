#pragma once

#include <string>
#include <string_view>

#include <taskwire/toolchain.hpp>

namespace taskwire {

/// `text` with '?' for each byte that must not reach a terminal or a log: control characters and
/// invalid UTF-8. Names and a peer's texts cannot be trusted.
std::string printable(std::string_view text);

} // namespace taskwire

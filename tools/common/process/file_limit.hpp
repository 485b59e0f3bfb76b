#pragma once

#include <cstdint>

/// The limit of open files. Commands get the original limit, because a program that uses select()
/// breaks with a high one.
/// *Thread safety*: none.
namespace taskwire::tools {

/// Raises the soft limit to `count`, or as far as the hard limit allows. Returns the limit that is
/// then in effect.
std::uint64_t raise_file_limit(std::uint64_t count);

/// Undoes raise_file_limit(). Async-signal-safe, for a new process before exec.
void restore_file_limit();

} // namespace taskwire::tools

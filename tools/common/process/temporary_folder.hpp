#pragma once

#include <string>

namespace taskwire::tools {

/// The first of $TMPDIR, /tmp and /dev/shm in which we may create files; the first of all if there
/// is none. A container may have only the last.
std::string temporary_folder();

} // namespace taskwire::tools

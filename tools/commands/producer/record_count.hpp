#pragma once

#include <common/input/input_reader.hpp>

#include <cstdint>
#include <optional>

namespace taskwire::tools::producer {

/// The number of records in a regular file from its current position, which does not change.
/// Nothing if it is not a regular file, or so large that counting would take long.
std::optional<std::uint64_t> count_records(int descriptor, const input_options& options);

} // namespace taskwire::tools::producer

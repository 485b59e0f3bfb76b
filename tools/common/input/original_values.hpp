#pragma once

#include <taskwire/table.hpp>

#include <string>
#include <string_view>

/// JSON cannot hold bytes that are not UTF-8, nor AMQP's field types, so the JSON lines that the
/// worker prints also carry the original values. When such a line is read back, an original
/// replaces a value only if the value is still what the worker printed. So changes and removals by
/// a filter such as jq are kept.
namespace taskwire::tools {

/// The text that the worker prints for these bytes: U+FFFD replaces what is not UTF-8.
std::string printed_text(std::string_view bytes);

/// The fields that were `read` from JSON, with the original in place of each unchanged name and
/// value, at any depth.
table restore_fields(table_view read, table_view originals);

} // namespace taskwire::tools

#pragma once

#include <taskwire/table.hpp>

#include <nlohmann/json.hpp>

namespace taskwire::tools {

/// A field table as an object, in the order of the wire. If a name comes twice, the first is used.
/// Strings are bytes and may be no UTF-8: dump it with error_handler_t::replace.
nlohmann::ordered_json to_json(table_view fields);
nlohmann::ordered_json to_json(const field_value& value);

/// True if `taskwire producer --jsonl` makes exactly this table from its JSON: the same names,
/// values and field types.
bool survives_json(table_view fields);

} // namespace taskwire::tools

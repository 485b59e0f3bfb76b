#include <common/encoding/table_json.hpp>

#include <common/encoding/text.hpp>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <format>
#include <limits>
#include <set>
#include <string>
#include <vector>

namespace taskwire::tools {

namespace {

using json = nlohmann::ordered_json;

json array_to_json(array_view values) {
    json list = json::array();
    for (const auto& value : values)
        list.push_back(tools::to_json(value));
    return list;
}

/// The field type that the producer chooses for a whole number.
field_kind kind_for(std::int64_t number) {
    const bool is_small_negative = number < 0 && number >= std::numeric_limits<std::int32_t>::min();
    return is_small_negative ? field_kind::int32 : field_kind::int64;
}

bool value_survives_json(const field_value& value) {
    if (value.kind() == field_kind::long_string)
        return is_utf8(value.payload());
    if (const auto number = value.as_integer())
        return value.kind() == kind_for(*number);
    if (const auto number = value.as_double())
        return value.kind() == field_kind::float64 && std::isfinite(*number);
    if (const auto fields = value.as_table())
        return survives_json(*fields);
    if (const auto values = value.as_array())
        return std::all_of(values->begin(), values->end(), value_survives_json);
    return value.kind() == field_kind::boolean || value.kind() == field_kind::none;
}

} // namespace

bool survives_json(table_view fields) {
    std::vector<std::string_view> names;
    for (const auto& [name, value] : fields) {
        if (!is_utf8(name) || !value_survives_json(value))
            return false;
        names.push_back(name);
    }
    std::ranges::sort(names);
    return std::ranges::adjacent_find(names) == names.end();
}

/// Appends the members directly, because ordered_json's own insertion would compare each name with
/// all earlier ones.
json to_json(table_view fields) {
    json::object_t members;
    std::set<std::string_view> names;
    for (const auto& [name, value] : fields)
        if (names.insert(name).second)
            members.emplace_back(name, to_json(value));
    return members;
}

/// Its depth is bounded: the table was validated with table_depth_max.
json to_json(const field_value& value) {
    if (const auto flag = value.as_bool())
        return *flag;
    if (const auto number = value.as_integer())
        return *number;
    if (const auto number = value.as_double())
        return *number;
    if (const auto text = value.as_string())
        return std::string(*text);
    if (const auto number = value.as_decimal()) // std::pow would make each start load libm
        return std::stod(std::format("{}e-{}", number->unscaled, number->scale));
    if (const auto instant = value.as_timestamp())
        return instant->seconds;
    if (const auto fields = value.as_table())
        return to_json(*fields);
    if (const auto values = value.as_array())
        return array_to_json(*values);
    return nullptr;
}

} // namespace taskwire::tools

#include <broker/table_json.hpp>

#include <fmt/format.h>

#include <set>
#include <string>

namespace taskwire::tools {

namespace {

using json = nlohmann::ordered_json;

json to_json(array_view values) {
    json list = json::array();
    for (const auto& value : values)
        list.push_back(tools::to_json(value));
    return list;
}

} // namespace

/// The object's own insertion would compare each name with all earlier ones.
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
        return std::stod(fmt::format("{}e-{}", number->unscaled, number->scale));
    if (const auto instant = value.as_timestamp())
        return instant->seconds;
    if (const auto fields = value.as_table())
        return to_json(*fields);
    if (const auto values = value.as_array())
        return to_json(*values);
    return nullptr;
}

} // namespace taskwire::tools

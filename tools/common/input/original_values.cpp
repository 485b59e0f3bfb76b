#include <common/input/original_values.hpp>

#include <common/encoding/table_json.hpp>
#include <common/encoding/text.hpp>

#include <nlohmann/json.hpp>

#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace taskwire::tools {

namespace {

/// Returns `value` as a program would parse it from the worker's JSON line. Comparing such results
/// ignores the order of members and the spelling of numbers.
nlohmann::json as_read(const nlohmann::ordered_json& value) {
    return nlohmann::json::parse(
        value.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace));
}

/// The original fields that are printed under the same name. A JSON object keeps only one of those
/// fields.
struct namesakes {
    std::vector<field> fields;
    std::set<nlohmann::json> printed_values;
    bool is_restored = false;
};

array restore_elements(array_view read, array_view originals);

/// Restores the unchanged parts of a table or array that was changed.
table_value restore_parts(const field_value& read, const field_value& original) {
    if (const auto fields = read.as_table(), old = original.as_table(); fields && old)
        return restore_fields(*fields, *old);
    if (const auto values = read.as_array(), old = original.as_array(); values && old)
        return restore_elements(*values, *old);
    return read;
}

/// Elements are matched by position.
array restore_elements(array_view read, array_view originals) {
    array result;
    auto next = originals.begin();
    for (const field_value& value : read) {
        const field_value original = next != originals.end() ? *next++ : value;
        const bool is_unchanged = as_read(to_json(value)) == as_read(to_json(original));
        result.append(is_unchanged ? table_value(original) : restore_parts(value, original));
    }
    return result;
}

} // namespace

std::string printed_text(std::string_view bytes) {
    return is_utf8(bytes) ? std::string(bytes) : as_read(bytes).get<std::string>();
}

table restore_fields(table_view read, table_view originals) {
    std::map<std::string, namesakes, std::less<>> by_name;
    for (const field& each : originals) {
        namesakes& group = by_name[printed_text(each.name)];
        group.fields.push_back(each);
        group.printed_values.insert(as_read(to_json(each.value)));
    }
    table result;
    for (const auto& [name, value] : read) {
        const auto found = by_name.find(name);
        if (found == by_name.end()) {
            result.append(name, value);
            continue;
        }
        namesakes& group = found->second;
        if (!group.printed_values.contains(as_read(to_json(value)))) {
            result.append(group.fields.front().name,
                          restore_parts(value, group.fields.front().value));
        } else if (!std::exchange(group.is_restored, true)) {
            for (const field& each : group.fields)
                result.append(each.name, each.value);
        }
    }
    return result;
}

} // namespace taskwire::tools

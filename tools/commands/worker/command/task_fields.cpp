#include <commands/worker/command/task_fields.hpp>

#include <commands/worker/command/variables.hpp>
#include <common/encoding/text.hpp>
#include <common/input/json_object.hpp>

#include <algorithm>
#include <format>
#include <map>
#include <optional>

namespace taskwire::tools::worker {

namespace {

/// The kernel refuses an argument or a variable of 128 KiB.
constexpr std::size_t field_size_max = 100 * std::size_t{1024};
constexpr std::size_t shown_field_name_size = 60;

std::string_view text_of(const json_member& member) {
    return member.is_string() ? member.text : member.source;
}

/// If several members have this name, the last one counts, as in jq and Python.
const json_member* find_last(const json_object& object, std::string_view name) {
    const auto found = std::find_if(object.members.rbegin(), object.members.rend(),
                                    [name](const json_member& each) { return each.name == name; });
    return found == object.members.rend() || found->source == "null" ? nullptr : &*found;
}

/// Finds a member by its name, which can be in quotes as in jq: `{."first name"}`.
const json_member* find_named(const json_object& object, std::string_view name) {
    const json_member* const literal = find_last(object, name);
    const bool is_quoted = name.size() > 1 && name.starts_with('"') && name.ends_with('"');
    return literal == nullptr && is_quoted ? find_last(object, name.substr(1, name.size() - 2))
                                           : literal;
}

/// `[0].a` and `.0.a` both give `0.a`.
std::string without_first_separator(std::string_view path) {
    std::string rest(path.substr(1));
    if (const std::size_t end = rest.find(']'); path.starts_with('[') && end != std::string::npos)
        rest.erase(end, 1);
    return rest;
}

/// Returns the text of the field at `path`. A member's name can itself contain dots and brackets,
/// as the columns of a spreadsheet do, so `a.b` is tried as one name first.
// NOLINTNEXTLINE(misc-no-recursion): once for each step of a path in the command line
std::optional<std::string> find_path(const json_object& object, std::string_view path) {
    if (const json_member* const whole = find_named(object, path))
        return std::string(text_of(*whole));
    for (std::size_t end = path.find_first_of(".["); end != std::string_view::npos;
         end = path.find_first_of(".[", end + 1)) {
        const json_member* const outer = find_named(object, path.substr(0, end));
        json_object inner;
        if (outer != nullptr && !split_container(outer->source, inner))
            if (auto found = find_path(inner, without_first_separator(path.substr(end))))
                return found;
    }
    return path.starts_with('[') ? find_path(object, without_first_separator(path)) : std::nullopt;
}

std::string describe_missing(const json_object& object, std::string_view name) {
    const auto similar = std::ranges::find_if(object.members, [name](const json_member& each) {
        return each.name != name && field_variable(each.name) == field_variable(name);
    });
    return std::format(
        "field '{}' is missing or null{}", name,
        similar == object.members.end() ? "" : std::format("; did you mean '{}'?", similar->name));
}

/// Returns why the text cannot be passed as an argument or a variable, or "" if it can.
std::string check_value(std::string_view name, std::string_view text) {
    const char* const problem = text.contains('\0')            ? "contains NUL"
                                : text.size() > field_size_max ? "is larger than 100 KiB"
                                                               : nullptr;
    return problem == nullptr ? ""
                              : std::format("field '{}' {}, so the command must read it from stdin",
                                            name.substr(0, shown_field_name_size), problem);
}

/// Checks the fields that the command line does not name. Returns an error if a placeholder lacks
/// its dot, or if the command may need a field that does not fit into a variable. Otherwise returns
/// "".
std::string check_unnamed_fields(const json_object& object, const field_use& use) {
    for (const json_member& each : object.members) {
        if (std::ranges::contains(use.undotted_names, each.name))
            return std::format("write {{.{0}}} for the field '{0}'. If {{{0}}} is meant, add -I "
                               "{{}} for a COMMAND; in a "
                               "shell line, write $TASK_ID, /dev/stdin or \\{{{0}\\}}",
                               each.name);
        if (const std::string fault = check_value(each.name, text_of(each));
            use.needs_every_variable && !fault.empty())
            return fault + "; if it does, add --stdin";
    }
    return "";
}

struct field_value {
    std::string path;
    std::string text;
    bool is_null = false;
    std::string fault = {}; // why the field gets no variable; "" if it gets one
};
using field_values = std::map<std::string, field_value, std::less<>>; // by variable

void add_field(const std::string& variable, const std::string& path, const json_member& member,
               field_values& out) {
    const auto [found, is_new] = out.try_emplace(variable);
    field_value& value = found->second;
    if (!is_new && value.path != path) {
        value.fault = std::format("fields '{}' and '{}' have the same variable; use {{.name}}",
                                  value.path.substr(0, shown_field_name_size),
                                  path.substr(0, shown_field_name_size));
    } else if (value.fault.empty()) {
        value = {path, std::string(text_of(member).substr(0, field_size_max)),
                 member.source == "null", check_value(path, text_of(member))};
    }
}

/// Adds the fields, at any depth, whose variable name is `variable`. `parent` is the path that
/// leads to `object`.
// NOLINTNEXTLINE(misc-no-recursion): at most once for each underscore in the command line
void add_nested_fields(std::string_view variable, const json_object& object,
                       const std::string& parent, field_values& out) {
    for (const json_member& each : object.members) {
        const std::string path = parent + std::string(each.name);
        const std::string path_variable = field_variable(path);
        json_object inner;
        if (path_variable == variable)
            add_field(path_variable, path, each, out);
        else if (variable.starts_with(path_variable + "_") && !split_container(each.source, inner))
            add_nested_fields(variable, inner, path + ".", out);
    }
}

/// A nested field gets a variable only if the command mentions that variable, because a body can
/// have any number of nested fields.
field_values map_to_variables(const json_object& object, const std::vector<std::string>& command) {
    field_values result;
    for (const json_member& each : object.members)
        add_field(variable_name(field_prefix, each.name), std::string(each.name), each, result);
    for (const std::string& argument : command)
        for (const std::string_view variable : find_variables(argument, field_prefix))
            if (!result.contains(variable))
                add_nested_fields(variable, object, "", result);
    std::erase_if(
        result, [](const auto& each) { return each.second.fault.empty() && each.second.is_null; });
    return result;
}

std::expected<std::vector<std::string>, std::string>
read_variables(const json_object& object, const std::vector<std::string>& command,
               const std::function<void(const std::string&)>& warn) {
    const field_values values = map_to_variables(object, command);
    for (const std::string& argument : command) {
        for (const std::string_view name : find_required_variables(argument)) {
            const auto found = values.find(name);
            if (found == values.end() && variable_name("", name) != name)
                return std::unexpected(
                    std::format("${} is not set, because variables are in upper case", name));
            if (found == values.end())
                return std::unexpected(std::format("the field for ${} is missing or null", name));
            if (!found->second.fault.empty())
                return std::unexpected(found->second.fault);
        }
    }
    std::vector<std::string> variables;
    for (const auto& [name, value] : values)
        if (value.fault.empty())
            variables.push_back(std::format("{}={}", name, value.text));
        else if (warn)
            warn(std::format("${} is not set: {}", name.substr(0, shown_field_name_size),
                             value.fault));
    return variables;
}

} // namespace

std::expected<task_fields, std::string>
read_fields(std::string_view body, const std::vector<std::string>& command, const field_use& use,
            const std::function<void(const std::string&)>& warn) {
    const std::vector<std::string>& names = use.paths;
    json_object object;
    if (const auto fault = split_fields(body, object)) {
        return std::unexpected(std::format(
            "the body is not a JSON object{}{}",
            names.empty() ? "" : std::format(", so it has no field '{}'", names.front()),
            trimmed(body).starts_with('{') ? std::format(" ({})", fault->text) : ""));
    }
    if (std::string fault = check_unnamed_fields(object, use); !fault.empty())
        return std::unexpected(std::move(fault));
    task_fields fields;
    for (const std::string& name : names) {
        std::optional<std::string> text = find_path(object, name);
        if (!text)
            return std::unexpected(describe_missing(object, name));
        if (std::string fault = check_value(name, *text); !fault.empty())
            return std::unexpected(std::move(fault));
        fields.placeholders.emplace_back(std::format("{{.{}}}", name), *std::move(text));
    }
    auto variables = read_variables(object, command, warn);
    if (!variables)
        return std::unexpected(variables.error());
    fields.variables = *std::move(variables);
    return fields;
}

void set_field_variables(const task_fields& fields, std::vector<std::string>& environment) {
    std::erase_if(environment,
                  [](const std::string& each) { return each.starts_with(field_prefix); });
    environment.insert(environment.end(), fields.variables.begin(), fields.variables.end());
}

std::vector<std::string_view> find_required_variables(std::string_view text) {
    std::vector<std::string_view> result;
    for (const std::string_view name : find_variables(text, field_prefix)) {
        const auto position = static_cast<std::size_t>(name.data() - text.data());
        const std::size_t end = position + name.size();
        const std::string_view suffix =
            text.substr(end + (text.substr(end).starts_with(':') ? 1 : 0));
        const bool has_default = suffix.find_first_of("-=+") == 0;
        if (text.substr(0, position).ends_with('$') ||
            (text.substr(0, position).ends_with("${") && !has_default))
            result.push_back(name);
    }
    return result;
}

std::string field_variable(std::string_view path) {
    std::string name(path.substr(path.starts_with("[\"") ? 1 : 0));
    std::erase(name, ']');
    std::erase(name, '"');
    return variable_name(field_prefix, name);
}

} // namespace taskwire::tools::worker

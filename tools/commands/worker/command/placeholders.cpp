#include <commands/worker/command/placeholders.hpp>

#include <algorithm>
#include <array>
#include <optional>

namespace taskwire::tools::worker {

namespace {

std::string_view without_extension(std::string_view path) {
    const std::size_t dot = path.find_last_of("./");
    return dot != std::string_view::npos && path[dot] == '.' ? path.substr(0, dot) : path;
}

std::string_view without_directory(std::string_view path) {
    return path.substr(path.rfind('/') + 1);
}

/// As dirname(1) prints it.
std::string_view directory_of(std::string_view path) {
    const std::size_t slash = path.rfind('/', path.find_last_not_of('/'));
    if (slash == std::string_view::npos)
        return ".";
    const std::size_t last = path.find_last_not_of('/', slash);
    return last == std::string_view::npos ? "/" : path.substr(0, last + 1);
}

struct placeholder_definition {
    std::string_view name;
    placeholder_kind kind;
    std::string_view (*value)(const placeholder_values&) = nullptr;
};

/// All placeholders but those whose names the user chooses: the body's, and those of fields.
constexpr std::array<placeholder_definition, 10> definitions{{
    {"{.}", placeholder_kind::path_part,
     [](const auto& task) { return without_extension(task.body); }},
    {"{/}", placeholder_kind::path_part,
     [](const auto& task) { return without_directory(task.body); }},
    {"{//}", placeholder_kind::path_part, [](const auto& task) { return directory_of(task.body); }},
    {"{/.}", placeholder_kind::path_part,
     [](const auto& task) { return without_extension(without_directory(task.body)); }},
    {"{file}", placeholder_kind::file, [](const auto& task) { return task.file; }},
    {"{id}", placeholder_kind::id, [](const auto& task) { return std::string_view{task.id}; }},
    {"{attempt}", placeholder_kind::attempt,
     [](const auto& task) { return std::string_view{task.attempt}; }},
    {"{slot}", placeholder_kind::slot,
     [](const auto& task) { return std::string_view{task.slot}; }},
    {"{#}", placeholder_kind::unsupported},
    {"{%}", placeholder_kind::unsupported},
}};

/// The placeholder that `text` starts with, whatever surrounds it.
std::optional<placeholder> match_placeholder(std::string_view text,
                                             const placeholder_syntax& syntax) {
    if (text.starts_with(syntax.body_name))
        return placeholder{syntax.body_name, placeholder_kind::body};
    if (!text.starts_with('{'))
        return std::nullopt;
    const std::size_t end = text.find_first_of("{}", 1);
    if (end == std::string_view::npos || text[end] != '}')
        return std::nullopt;
    const std::string name{text.substr(0, end + 1)};
    const auto* const known = std::ranges::find(definitions, name, &placeholder_definition::name);
    if (known != definitions.end()) {
        const placeholder found{name, known->kind};
        return syntax.has_path_parts || !found.is_from_parallel() ? std::optional(found)
                                                                  : std::nullopt;
    }
    if (syntax.has_fields && name.starts_with("{."))
        return placeholder{name, placeholder_kind::field};
    return std::nullopt;
}

bool belongs_to_other_syntax(const placeholder& found, std::string_view before,
                             std::string_view after) {
    if (before.ends_with('$'))
        return found.name.starts_with('{') && found.name != "{}" && !found.name.starts_with("{.");
    return before.ends_with('{') && (found.kind == placeholder_kind::field ||
                                     (found.is_from_parallel() && after.starts_with('}')));
}

} // namespace

text_template find_placeholders(std::string text, const placeholder_syntax& syntax) {
    text_template result{std::move(text)};
    const std::string_view source = result.text;
    for (std::size_t position = 0; position < source.size() && !syntax.body_name.empty();) {
        auto found = match_placeholder(source.substr(position), syntax);
        if (!found || belongs_to_other_syntax(*found, source.substr(0, position),
                                              source.substr(position + found->name.size()))) {
            ++position;
            continue;
        }
        found->position = position;
        position += found->name.size();
        result.placeholders.push_back(*std::move(found));
    }
    return result;
}

std::string_view placeholder_values::at(const placeholder& key) const {
    if (key.kind == placeholder_kind::body)
        return body;
    if (key.kind == placeholder_kind::field)
        return std::ranges::find(fields, key.name, &std::pair<std::string, std::string>::first)
            ->second;
    return std::ranges::find(definitions, key.name, &placeholder_definition::name)->value(*this);
}

std::string
replace_placeholders(const text_template& source,
                     const std::function<std::string(const placeholder&)>& replacement) {
    std::string result;
    std::size_t end = 0;
    for (const placeholder& each : source.placeholders) {
        result.append(source.text, end, each.position - end).append(replacement(each));
        end = each.position + each.name.size();
    }
    return result.append(source.text, end);
}

} // namespace taskwire::tools::worker

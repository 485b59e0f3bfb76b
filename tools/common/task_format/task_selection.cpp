#include <common/task_format/task_selection.hpp>

#include <common/encoding/table_json.hpp>
#include <common/task_format/format.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <cstring>
#include <vector>

namespace taskwire::tools {

namespace {

constexpr std::size_t uuid_tag_size = 8;
/// A tag is the last uuid_tag_size digits of a task's id. Tags are matched only in lists of up to
/// this many ids, because in a longer list an id could equal another task's tag by chance.
constexpr std::size_t tag_count_max = 100;

/// Returns the literal parts between the wildcards. A pattern without `^` or `$` is treated as if
/// it had a `*` at that end.
std::vector<std::string> split_at_wildcards(std::string_view pattern) {
    const bool is_anchored = pattern.starts_with('^');
    std::vector<std::string> parts(is_anchored ? 1 : 2);
    for (std::size_t position = is_anchored ? 1 : 0; position < pattern.size(); ++position) {
        const std::string_view next = pattern.substr(position + 1, 1);
        if (pattern[position] == '$' && next.empty())
            return parts;
        if (pattern[position] == '*')
            parts.emplace_back();
        else if (pattern[position] == '\\' && next.find_first_of("*^$") == 0)
            parts.back() += pattern[++position];
        else
            parts.back() += pattern[position];
    }
    parts.emplace_back();
    return parts;
}

bool has_header_value(const delivery& task, std::string_view name, std::string_view wanted) {
    const auto field = task.headers().find(name);
    if (!field)
        return false;
    const nlohmann::ordered_json value = to_json(*field);
    if (value.is_string())
        return value.get_ref<const std::string&>() == wanted;
    return value.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) == wanted;
}

} // namespace

std::string task_id_of(const delivery& task) {
    const auto id = message_id_of(task.properties());
    return id ? std::string(*id) : sha256_hex(task.body());
}

bool contains_pattern(std::string_view text, std::string_view pattern) {
    const std::vector<std::string> parts = split_at_wildcards(pattern);
    if (text.ends_with('\n') && !text.ends_with(parts.back()))
        text.remove_suffix(1);
    if (parts.size() == 1)
        return text == parts.front();
    if (!text.starts_with(parts.front()))
        return false;
    text.remove_prefix(parts.front().size());
    for (auto part = parts.begin() + 1; part + 1 != parts.end(); ++part) {
        if (part->size() > text.size())
            return false;
        if (part->empty())
            continue;
        // Unlike string_view::find(), memmem() takes linear time.
        const auto* const found = static_cast<const char*>(
            ::memmem(text.data(), text.size(), part->data(), part->size()));
        if (found == nullptr)
            return false;
        text.remove_prefix(static_cast<std::size_t>(found - text.data()) + part->size());
    }
    return text.ends_with(parts.back());
}

bool task_selection::matches(const delivery& task) const {
    if (ids && find_id(task_id_of(task)) == nullptr)
        return false;
    if (!reply_queues.empty() && !reply_queues.contains(task.properties().reply_to.value_or("")))
        return false;
    const auto is_present = [&task](const auto& header) {
        return has_header_value(task, header.first, header.second);
    };
    return std::ranges::all_of(headers, is_present) &&
           (body_pattern.empty() || contains_pattern(task.body(), body_pattern));
}

const std::string* task_selection::find_id(std::string_view id) const {
    if (!ids)
        return nullptr;
    auto found = ids->find(id);
    if (found == ids->end())
        found = ids->find(printable(id));
    if (found == ids->end() && ids->size() <= tag_count_max && time_of_uuid_v7(id))
        found = ids->find(id.substr(id.size() - uuid_tag_size));
    return found == ids->end() ? nullptr : &*found;
}

nlohmann::ordered_json to_json(const task_selection& selection) {
    nlohmann::ordered_json object = nlohmann::ordered_json::object();
    if (selection.ids)
        object["ids"] = *selection.ids;
    if (!selection.headers.empty())
        object["headers"] = selection.headers;
    if (!selection.reply_queues.empty())
        object["reply_to"] = selection.reply_queues;
    if (!selection.body_pattern.empty())
        object["match"] = selection.body_pattern;
    return object;
}

std::optional<task_selection> parse_selection(const nlohmann::ordered_json& object) {
    if (!object.is_object())
        return std::nullopt;
    task_selection selection;
    try {
        for (const auto& [name, value] : object.items())
            if (name == "ids")
                value.get_to(selection.ids.emplace());
            else if (name == "headers")
                value.get_to(selection.headers);
            else if (name == "reply_to")
                value.get_to(selection.reply_queues);
            else if (name == "match")
                value.get_to(selection.body_pattern);
            else
                return std::nullopt;
    } catch (const nlohmann::ordered_json::type_error&) {
        return std::nullopt;
    }
    if (selection.body_pattern.size() > task_selection::pattern_size_max ||
        selection.headers.size() > task_selection::header_count_max)
        return std::nullopt;
    return selection;
}

} // namespace taskwire::tools

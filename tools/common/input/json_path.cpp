#include <common/input/json_path.hpp>

#include <common/encoding/json_text.hpp>
#include <common/encoding/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <format>
#include <span>

namespace taskwire::tools {

namespace {

/// Indexes are limited because wrapper_for() writes a filler element for each lower index.
constexpr std::size_t path_index_max = 999;
constexpr std::size_t path_name_size_max = 4096;
constexpr std::size_t listed_names_size = 100;

/// Removes the first step from `rest` and returns it. Returns nothing if the step is malformed.
std::optional<json_step> take_step(std::string_view& rest) {
    rest.remove_prefix(rest.starts_with('.') ? 1 : 0);
    const bool is_index = rest.starts_with('[');
    if (!is_index && !rest.starts_with('"')) {
        const std::string name(rest.substr(0, rest.find_first_of(".[")));
        rest.remove_prefix(name.size());
        return name.empty() ? std::nullopt : std::optional(json_step{name});
    }
    const std::size_t end = rest.find(is_index ? ']' : '"', 1);
    if (end == std::string_view::npos)
        return std::nullopt;
    const std::string_view inner = rest.substr(1, end - 1);
    rest.remove_prefix(end + 1);
    if (!is_index)
        return json_step{std::string(inner)};
    std::size_t index = 0;
    const auto [stop, fault] = std::from_chars(inner.begin(), inner.end(), index);
    if (fault != std::errc{} || stop != inner.end() || index > path_index_max)
        return std::nullopt;
    return json_step{.index = index};
}

std::string spell_path(std::span<const json_step> path) {
    std::string text;
    for (const json_step& each : path)
        text += each.index ? std::format("[{}]", *each.index) : "." + each.name;
    return text;
}

} // namespace

std::expected<json_path, std::string> parse_json_path(const std::string& text) {
    std::string_view rest = text;
    rest.remove_suffix(rest.ends_with("[]") ? 2 : 0); // allow jq's `.items[]`
    json_path path;
    if (rest == ".")
        return path;
    do {
        std::optional<json_step> step = take_step(rest);
        if (!step || !is_utf8(step->name))
            return std::unexpected(std::format(
                "'{}' is not a path such as .data.items or .pages[0].rows, with indexes up to {}",
                text, path_index_max));
        path.push_back(*std::move(step));
    } while (!rest.empty());
    return path;
}

json_wrapper wrapper_for(const json_path& path) {
    json_wrapper result;
    for (const json_step& each : path) {
        result.before += each.index ? '[' : '{';
        result.after += each.index ? ']' : '}';
        for (std::size_t skipped = 0; skipped < each.index.value_or(0); ++skipped)
            result.before += "0,";
        if (!each.index && append_json_string(result.before, each.name))
            result.before += ':';
    }
    result.before += '[';
    result.after += ']';
    std::ranges::reverse(result.after);
    return result;
}

bool json_path_finder::take(char next, std::uint64_t line, std::optional<input_fault>& fault) {
    if (is_in_string_) {
        if (next == '\n' || next == '\r')
            fault = {std::format("line {}: a string is not closed", line),
                     "check whether the input is complete"};
        if (string_.size() < path_name_size_max)
            string_ += next;
        is_in_string_ = is_escaped_ || next != '"';
        is_escaped_ = !is_escaped_ && next == '\\';
        return false;
    }
    if (is_json_space(next))
        return false;
    if (depth_ == 0) {
        document_line_ = line;
        is_found_ = false;
        return start_selected_value(next, fault);
    }
    if (std::exchange(is_selected_, false) && next != ']')
        return start_selected_value(next, fault);
    const bool is_on_path = depth_ == matched_;
    if (next == '"') {
        is_in_string_ = true;
        string_ = next;
    } else if (next == '{' || next == '[') {
        ++depth_;
    } else if (next == '}' || next == ']') {
        if (is_on_path && !is_found_)
            fault = describe_missing();
        matched_ = std::min(matched_, --depth_);
    } else if (is_on_path && next == ':') {
        take_name();
    } else if (is_on_path && next == ',') {
        ++index_;
        is_selected_ = !is_found_ && index_ == path_[matched_ - 1].index;
    }
    return false;
}

bool json_path_finder::start_selected_value(char next, std::optional<input_fault>& fault) {
    is_found_ = matched_ == path_.size();
    const bool needs_array = is_found_ || path_[matched_].index;
    if (next != (needs_array ? '[' : '{')) {
        fault = {std::format("line {}: {} is not an {}", document_line_,
                             matched_ == 0 ? "the document"
                                           : spell_path(std::span(path_).first(matched_)),
                             needs_array ? "array" : "object"),
                 "check --records-at"};
        return false;
    }
    if (is_found_)
        return true;
    index_ = 0;
    other_names_.clear();
    is_selected_ = index_ == path_[matched_].index;
    depth_ = ++matched_;
    return false;
}

void json_path_finder::take_name() {
    const json_step& step = path_[matched_ - 1];
    const auto parsed = nlohmann::json::parse(std::exchange(string_, {}), nullptr, false);
    if (step.index || !parsed.is_string())
        return;
    const auto& name = parsed.get_ref<const std::string&>();
    is_selected_ = name == step.name;
    if (other_names_.size() + name.size() < listed_names_size)
        other_names_.append(other_names_.empty() ? "" : ", ").append(name);
}

input_fault json_path_finder::describe_missing() const {
    return {std::format("line {}: the document has no {}", document_line_,
                        spell_path(std::span(path_).first(matched_))),
            other_names_.empty() ? "check --records-at"
                                 : "check --records-at; the keys there include " + other_names_};
}

} // namespace taskwire::tools

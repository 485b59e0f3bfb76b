#include <common/cli/config_file.hpp>

#include <common/cli/text_file.hpp>
#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>

#include <algorithm>
#include <array>
#include <format>
#include <sstream>

namespace taskwire::tools {

namespace {

constexpr std::array<std::string_view, 4> sections{"producer", "worker", "schedule", "bench"};

bool is_comment(std::string_view text) {
    return text.starts_with('#') || text.starts_with(';');
}

/// CONFIRM_TIMEOUT and --confirm-timeout are written confirm-timeout.
std::string option_name(std::string_view text) {
    if (text.starts_with("--"))
        text.remove_prefix(2);
    std::string result;
    for (const char c : text)
        result += c == '_' ? '-' : c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    return result;
}

/// Where a comment begins; the size if there is none. It needs a blank before it, and cannot be all
/// of a value: `delimiter = ;` means it.
std::size_t find_comment(std::string_view text) {
    for (std::size_t at = 1; at < text.size(); ++at)
        if (is_comment(text.substr(at)) && (text[at - 1] == ' ' || text[at - 1] == '\t'))
            return at;
    return text.size();
}

std::string_view without_comment(std::string_view text) {
    return trimmed(text.substr(0, find_comment(text)));
}

bool starts_with_quote(std::string_view text) {
    return text.starts_with('"') || text.starts_with('\'');
}

/// `text` begins with a quote.
std::string_view read_quoted(std::string_view text, const std::string& place) {
    const std::size_t end = text.find(text.front(), 1);
    if (end == std::string_view::npos)
        throw usage_error(std::format("{}: the closing quote is missing", place));
    const std::string_view rest = trimmed(text.substr(end + 1));
    if (!rest.empty() && !is_comment(rest))
        throw usage_error(std::format("{}: only a comment may follow the closing quote", place));
    return text.substr(1, end - 1);
}

/// The shell itself skips a `#` comment. Quotes are the shell's, unless they enclose the whole
/// value.
std::string_view read_shell_line(std::string_view text, const std::string& place) {
    const std::size_t end = starts_with_quote(text) ? text.find(text.front(), 1) : 0;
    if (end != 0 && end != std::string_view::npos) {
        const std::string_view rest = trimmed(text.substr(end + 1));
        if (rest.empty() || rest.starts_with('#'))
            return text.substr(1, end - 1);
    }
    if (!text.contains(" ;") && !text.contains("\t;"))
        return text;
    const char quote = text.contains('\'') ? '"' : '\'';
    throw usage_error(std::format(
        "{}: ' ;' in the value of 'shell' could start a comment or a command. For a comment, use "
        "#. Otherwise {}",
        place,
        text.contains(quote) ? "remove the space before each ';'"
                             : std::format("write: shell = {0}{1}{0}", quote, text)));
}

/// The section that begins; "" if it is no tool's.
std::string_view read_section(std::string_view text) {
    const std::string name = option_name(without_comment(text));
    for (const std::string_view each : sections)
        if (name == std::format("[{}]", each))
            return each;
    return {};
}

config_entry read_entry(std::string_view text, const std::string& place) {
    const std::string_view before = text.substr(0, text.find('='));
    config_entry result{option_name(trimmed(without_comment(before))), "true", place, {}};
    const bool is_name = std::all_of(result.name.begin(), result.name.end(),
                                     [](char c) { return c == '-' || (c >= 'a' && c <= 'z'); });
    if (!is_name)
        throw usage_error(std::format("{}: expected a line of the form `option = value`", place));
    if (before.size() == text.size() || find_comment(before) < before.size())
        return result;
    const std::string_view value = trimmed(text.substr(before.size() + 1));
    if (result.name == "shell") {
        result.value = read_shell_line(value, place);
    } else if (starts_with_quote(value)) {
        result.value = read_quoted(value, place);
    } else {
        result.value = without_comment(value);
        result.comment = value.substr(find_comment(value));
    }
    return result;
}

} // namespace

std::vector<config_entry> read_config_file(const std::string& path, std::string_view section,
                                           std::vector<std::string>& warnings) {
    std::istringstream lines(read_text_file("--config", path));
    std::vector<config_entry> result;
    std::string_view here = section;
    bool is_in_section = false;
    std::string line;
    for (int number = 1; std::getline(lines, line); ++number) {
        const std::string_view text = trimmed(line);
        const std::string place = std::format("{}:{}", path, number);
        if (text.empty() || is_comment(text))
            continue;
        if (text.starts_with('[')) {
            here = read_section(text);
            is_in_section = true;
            if (here.empty())
                warnings.push_back(std::format("{}: ignoring this section; the valid ones are "
                                               "[producer], [worker], [schedule] and [bench]",
                                               place));
        } else if (here == section) {
            result.push_back(read_entry(text, place));
            result.back().is_in_section = is_in_section;
        }
    }
    return result;
}

} // namespace taskwire::tools

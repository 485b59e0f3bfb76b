#include <common/cli/help.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t help_width = 80;
constexpr std::size_t option_column = 28;
constexpr std::size_t short_usage_count = 2;
constexpr std::size_t short_example_count = 3;

/// `start`, then the words of `text` from `column` on, in as many lines as they need.
std::string wrap(std::string start, std::size_t column, std::string_view text) {
    std::string result;
    std::string line = std::move(start);
    if (!line.empty() && line.size() + 2 > column)
        result = std::exchange(line, {}) + "\n";
    line.resize(column, ' ');
    while (!text.empty()) {
        const std::string_view word = text.substr(0, text.find(' '));
        text.remove_prefix(std::min(word.size() + 1, text.size()));
        if (line.size() > column && line.size() + 1 + word.size() > help_width)
            result += std::exchange(line, std::string(column, ' ')) + "\n";
        line.append(line.size() > column ? " " : "").append(word);
    }
    return result + line + "\n";
}

std::string render_option(const option& row, std::string_view text) {
    const std::string letter = row.short_name();
    return wrap(std::format("  {:4}{}{}", letter.empty() ? "" : letter + ",", row.long_name(),
                            row.is_flag() ? "" : " " + row.value.name),
                option_column, text);
}

/// The summary and the first lines of the usage.
std::string render_head(const command_table& table, std::size_t usage_count) {
    std::string result = std::format("{}: {}\n\n", table.command(), table.help.summary);
    for (std::size_t i = 0; i < std::min(usage_count, table.help.usage.size()); ++i)
        result += std::format("{:7}{} {}\n", i == 0 ? "Usage:" : "", table.command(),
                              table.help.usage[i]);
    return result;
}

} // namespace

std::string render_rows(std::string_view title, const std::vector<help_row>& rows) {
    std::size_t width = 0;
    for (const help_row& each : rows)
        width = std::max(width, each.term.size());
    std::string result = std::format("\n{}:\n", title);
    for (const help_row& each : rows)
        result += wrap(std::format("  {}", each.term), width + 4, each.text);
    return result;
}

std::vector<std::string_view> value_notes(const command_table& table) {
    const auto takes = [options = table.options()](std::string_view name) {
        return std::ranges::any_of(
            options, [name](const option* each) { return each->value.name.contains(name); });
    };
    std::vector<std::string_view> result;
    if (takes("TIME"))
        result.emplace_back("TIME is a duration such as 250ms, 10s, 5m, 1h or 2d. A plain number "
                            "means seconds.");
    if (takes("SIZE"))
        result.emplace_back("SIZE is a number of bytes such as 100, 64K or 16M.");
    return result;
}

std::string render_short_help(const command_table& table) {
    std::vector<help_row> examples = table.help.examples;
    examples.resize(std::min(examples.size(), short_example_count));
    std::size_t width = 0;
    for (const help_row& each : examples)
        width = std::max(width, each.term.size());
    std::string result = render_head(table, short_usage_count) + "\nExamples:\n";
    for (const help_row& each : examples)
        result += std::format("  {:{}}  # {}\n", each.term, width, each.text);
    result += "\nCommon options:\n";
    for (const std::string_view name : table.help.common_options) {
        const option& row = *table.find(name);
        result += render_option(row, row.short_help());
    }
    if (!table.help.caution.empty())
        result.append("\n").append(table.help.caution);
    return result + std::format("\nRun '{} --help' for all options and the exit statuses.\n",
                                table.command());
}

std::string render_help(const command_table& table) {
    std::string result = render_head(table, table.help.usage.size());
    for (const auto& paragraphs : {table.help.description, value_notes(table)})
        for (const std::string_view each : paragraphs)
            result += "\n" + wrap("", 0, each);
    result += "\nExamples:\n";
    for (const help_row& each : table.help.examples)
        result += std::format("  # {}\n  {}\n", each.text, each.term);
    for (const option_group& group : table.help_groups()) {
        result += std::format("\n{}:\n", group.title);
        for (const option& each : group.options)
            result += render_option(each, each.long_help());
    }
    return result + render_rows("Exit status", table.help.statuses);
}

} // namespace taskwire::tools

#include "manual.hpp"

#include <common/cli/help.hpp>

#include <cctype>
#include <format>
#include <regex>
#include <utility>

namespace taskwire::tools::manual {

namespace {

/// Escapes text for roff, so that a command can be pasted from the page. Source:
/// groff_man_style(7), "Portability".
std::string roff(std::string_view text) {
    std::string result(text);
    for (const auto& [plain, escaped] :
         {std::pair{"\\", "\\e"}, {"-", "\\-"}, {"'", "\\(aq"}, {"`", "\\(ga"}, {"\n.", "\n\\&."}})
        result = replaced(result, plain, escaped);
    return result.starts_with('.') ? "\\&" + result : result;
}

/// Escapes text, and sets the names of options in bold.
std::string prose(std::string_view text) {
    static const std::regex name(R"(\\-(\\-[a-z]+)+)");
    return std::regex_replace(roff(text), name, "\\fB$&\\fR");
}

std::string item(std::string_view term, std::string_view text) {
    return std::format(".TP\n\\fB{}\\fR\n{}\n", roff(term), prose(text));
}

/// The usage lines, with placeholders such as QUEUE in italics.
std::string synopsis(const command_table& table) {
    static const std::regex name(R"(\b[A-Z]{2,})");
    std::string result = ".PD 0\n";
    for (const std::string_view each : table.help.usage)
        result += std::format(".PP\n\\fB{}\\fR {}\n", table.command(),
                              std::regex_replace(roff(each), name, "\\fI$&\\fR"));
    return result + ".PD\n";
}

std::string items(const std::vector<help_row>& rows) {
    std::string result;
    for (const help_row& each : rows)
        result += item(each.term, each.text);
    return result;
}

std::string description(const command_table& table) {
    std::string result;
    for (const auto& paragraphs : {table.help.description, value_notes(table)})
        for (const std::string_view each : paragraphs)
            result += ".PP\n" + prose(each) + "\n";
    return result;
}

std::string environment(const command_table& table) {
    const option* const example = table.find("--url-file");
    if (example == nullptr)
        return {};
    return item("AMQP_URL", "The URL of the broker, unless an option gives it.") +
           item("TASKWIRE_<OPTION>",
                std::format("The value of an option that is not on the command line, such as {}. "
                            "It overrides the --config file, in which the section [{}] applies to "
                            "this command.",
                            environment_name(*example), table.section));
}

std::string options(const command_table& table) {
    std::string result;
    for (const option_group& group : table.help_groups()) {
        result += std::format(".SS {}\n", group.title);
        for (const option& each : group.options)
            result += std::format(
                ".TP\n\\fB{}\\fR{}\n{}\n", replaced(roff(each.names), ",", "\\fR, \\fB"),
                each.is_flag() ? "" : " \\fI" + each.value.name + "\\fR", prose(each.long_help()));
    }
    return result;
}

std::string in_capitals(std::string_view text) {
    std::string result;
    for (const char c : text)
        result += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    return result;
}

} // namespace

std::string man_page(const command_table& table, const std::vector<command_table>& subcommands) {
    const std::string name = page_name(table);
    std::string list;
    std::string see_also = table.name.empty() ? "" : ".BR taskwire (1),\n";
    for (const command_table& each : subcommands) {
        if (table.name.empty())
            list += item(each.name, each.help.summary);
        if (each.name != table.name)
            see_also += std::format(".BR {} (1),\n", roff(page_name(each)));
    }
    std::string page =
        std::format(".\\\" {}\n.TH {} 1 \"\" taskwire \"taskwire manual\"\n.nh\n.ad l\n", origin,
                    roff(in_capitals(name)));
    const std::pair<const char*, std::string> sections[] = {
        {"NAME", roff(std::format("{} - {}\n", name, table.help.summary))},
        {"SYNOPSIS", synopsis(table)},
        {"DESCRIPTION", description(table)},
        {"SUBCOMMANDS", list},
        {"EXAMPLES", items(table.help.examples)},
        {"OPTIONS", options(table)},
        {"EXIT STATUS", items(table.help.statuses)},
        {"ENVIRONMENT", environment(table)},
        {"SEE ALSO", see_also + ".BR taskwire (7)\n"}};
    for (const auto& [title, text] : sections)
        if (!text.empty())
            page += std::format(".SH {}\n{}", title, text);
    return page;
}

} // namespace taskwire::tools::manual

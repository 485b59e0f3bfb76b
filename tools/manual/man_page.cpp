#include "manual.hpp"

#include <cli/text_file.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <regex>
#include <utility>

namespace taskwire::tools::manual {

namespace {

/// So that a command can be pasted from the page. Source: groff_man_style(7), "Portability".
std::string roff(std::string_view text) {
    std::string result(text);
    for (const auto& [plain, escaped] :
         {std::pair{"\\", "\\e"}, {"-", "\\-"}, {"'", "\\(aq"}, {"`", "\\(ga"}, {"\n.", "\n\\&."}})
        result = replaced(result, plain, escaped);
    return result.starts_with('.') ? "\\&" + result : result;
}

/// The parts that are not blank, trimmed.
std::vector<std::string_view> split(std::string_view text, std::string_view by) {
    std::vector<std::string_view> result;
    while (!text.empty()) {
        const std::size_t end = std::min(text.find(by), text.size());
        if (const std::string_view part = trimmed(text.substr(0, end)); !part.empty())
            result.push_back(part);
        text.remove_prefix(std::min(end + by.size(), text.size()));
    }
    return result;
}

/// With the options in bold.
std::string prose(std::string_view text) {
    static const std::regex name(R"(\\-(\\-[a-z]+)+)");
    return std::regex_replace(roff(text), name, "\\fB$&\\fR");
}

/// With what the user puts in, such as QUEUE, in italics.
std::string synopsis(const std::string& commands) {
    static const std::regex name(R"(([ \[])([A-Z]{2,}))");
    return ".PD 0\n" + std::regex_replace(commands, name, "$1\\fI$2\\fP") + ".PD\n";
}

std::string item(std::string_view term, std::string_view text) {
    return fmt::format(".TP\n\\fB{}\\fR\n{}\n", roff(term), prose(text));
}

/// Lines of a command and, behind a gap, what it does.
std::string commands(std::string_view lines) {
    std::string result;
    for (const std::string_view line : split(lines, "\n")) {
        const auto parts = split(line, "  ");
        result += parts.size() > 1 ? item(parts[0], parts[1])
                                   : fmt::format(".PP\n\\fB{}\\fR\n", roff(line));
    }
    return result;
}

/// The help has them in columns, or in a sentence; each begins with its number.
std::string statuses(std::string_view text) {
    const bool is_sentence = text.front() == ' ';
    text.remove_suffix(is_sentence ? 1 : 0);
    const std::string row = replaced(std::string(text), "\n", is_sentence ? " " : "  ");
    std::map<int, std::string> sorted;
    for (const std::string_view each : split(row, is_sentence ? "; " : "  ")) {
        const std::size_t gap = each.find(' ');
        sorted[std::stoi(std::string(each))] = item(each.substr(0, gap), each.substr(gap + 1));
    }
    std::string result;
    for (const auto& [number, each] : sorted)
        result += each;
    return result;
}

std::string options(const command_table& table) {
    std::string result;
    for (const option_group& group : table.groups) {
        result += fmt::format(".SS {}\n", group.title);
        for (const option& each : group.options)
            result += fmt::format(
                ".TP\n\\fB{}\\fR{}\n{}\n", replaced(roff(each.names), ",", "\\fR, \\fB"),
                each.is_flag() ? "" : " \\fI" + each.value.name + "\\fR", prose(each.help()));
    }
    return result;
}

std::string in_capitals(std::string_view text) {
    std::string result;
    for (const char c : text)
        result += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    return result;
}

/// The paragraphs of the help, by the section that their first words point to.
std::map<std::string, std::string> sort_paragraphs(const command_table& table) {
    std::map<std::string, std::string> result;
    const std::string all = table.introduction + "\n" + table.ending;
    for (const std::string_view text : split(all, "\n\n")) {
        const std::string label = in_capitals(text.substr(0, text.find(':')));
        const std::string_view rest = text.substr(text.find(':') + 1);
        if (label == "USAGE")
            result["SYNOPSIS"] += synopsis(commands(rest));
        else if (label == "EXIT STATUS")
            result[label] += statuses(rest);
        else if (label == "EXAMPLES" || text.starts_with(table.name + " "))
            result["EXAMPLES"] += commands(label == "EXAMPLES" ? rest : text);
        else if (!text.ends_with(table.summary))
            result["DESCRIPTION"] += ".PP\n" + prose(text) + "\n";
    }
    return result;
}

} // namespace

std::string man_page(const command_table& table, const std::vector<std::string>& others) {
    const std::string name = page_name(table);
    auto sections = sort_paragraphs(table);
    sections["NAME"] = roff(name + " - " + table.summary) + "\n";
    sections["OPTIONS"] = options(table);
    if (const option* const example = table.find("--url-file"))
        sections["ENVIRONMENT"] =
            item("AMQP_URL", "the broker, unless an option names it") +
            item("TASKWIRE_<OPTION>",
                 fmt::format(
                     "an option that is not among the arguments, such as {}; it wins over the "
                     "file of --config, where [{}] begins the lines for this tool alone",
                     environment_name(*example), table.section));
    for (const std::string& each : others)
        if (each != name)
            sections["SEE ALSO"] += fmt::format(".BR {} (1),\n", roff(each));
    sections["SEE ALSO"] += ".BR taskwire (7)\n";
    std::string page =
        fmt::format(".\\\" {}\n.TH {} 1 \"\" taskwire \"taskwire manual\"\n.nh\n.ad l\n", origin,
                    roff(in_capitals(name)));
    for (const char* title : {"NAME", "SYNOPSIS", "DESCRIPTION", "EXAMPLES", "OPTIONS",
                              "EXIT STATUS", "ENVIRONMENT", "SEE ALSO"})
        if (sections.contains(title))
            page += fmt::format(".SH {}\n{}", title, sections.at(title));
    return page;
}

} // namespace taskwire::tools::manual

#include "manual.hpp"

#include <common/cli/shell_word.hpp>
#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::manual {

namespace {

bool takes_file(const option& row) {
    return row.value.name.starts_with("FILE");
}

std::string spaced(const std::vector<std::string>& words) {
    return joined(words, " ");
}

bool is_subcommand(const program& tool, const command_table& table) {
    return &table != &tool.own;
}

/// The words that completion offers as operands. Queue names are unknown, so they are not offered.
std::string operand_words(const program& tool, const command_table& table) {
    std::vector<std::string> words = table.actions;
    if (!is_subcommand(tool, table))
        for (const command_table& each : tool.subcommands)
            words.push_back(each.name);
    return spaced(words);
}

/// The first clause of the option's summary, without any remark in parentheses.
std::string hint(const option& row) {
    return std::string(
        row.summary.substr(0, std::min(row.summary.find("; "), row.summary.find(" ("))));
}

/// The arms of a shell's `case` over the first argument.
std::string arms(const program& tool, std::string (*body)(const program&, const command_table&)) {
    std::string result;
    for (const command_table& each : tool.subcommands)
        result += std::format("    {})\n{}        ;;\n", each.name, body(tool, each));
    return result + std::format("    *)\n{}        ;;\n", body(tool, tool.own));
}

std::string bash_arm(const program& tool, const command_table& table) {
    std::vector<std::string> names;
    std::string values;
    for (const option* each : table.options()) {
        names.push_back(each->long_name());
        if (!each->is_flag())
            values += std::format("        {}) {} ;;\n", replaced(each->names, ",", " | "),
                                  takes_file(*each) ? "compopt -o default"
                                                    : "words='" + spaced(each->value.words) + "'");
    }
    const char* const command_files =
        "            ((COMP_CWORD == 2)) || [[ $2 == -* ]] || { words= && compopt -o default; }\n";
    return std::format("        case $before in\n{}        *)\n"
                       "            words='{}'\n"
                       "            [[ $2 != -* ]] || words='{}'\n"
                       "{}            ;;\n        esac\n",
                       values, operand_words(tool, table), spaced(names),
                       table.ends_with_command ? command_files : "");
}

/// Source: zshcompsys(1), _arguments.
std::string zsh_arm(const program& tool, const command_table& table) {
    std::vector<std::string> specs;
    for (const option* each : table.options()) {
        const std::string action = takes_file(*each) ? "_files"
                                   : each->value.words.empty()
                                       ? " "
                                       : "(" + spaced(each->value.words) + ")";
        const bool is_flag = each->is_flag();
        const std::string rest =
            "[" + hint(*each) + "]" + (is_flag ? "" : ":" + each->value.name + ":" + action);
        specs.push_back("*" + each->long_name() + (is_flag ? "" : "=") + rest);
        if (!each->short_name().empty())
            specs.push_back("*" + each->short_name() + (is_flag ? "" : "+") + rest);
    }
    specs.push_back(std::format("{}:operand:({})", table.ends_with_command ? "1" : "*",
                                operand_words(tool, table)));
    if (table.ends_with_command)
        specs.emplace_back("*:command:_files");
    std::string result = is_subcommand(tool, table) ? "        shift words && ((CURRENT--))\n" : "";
    result += "        _arguments -s -S";
    for (const std::string& each : specs)
        result += " \\\n            " + shell_word(each);
    return result + "\n";
}

std::string fish_lines(const program& tool, const command_table& table) {
    const std::string words = operand_words(tool, table);
    std::string head = "complete -c taskwire";
    if (is_subcommand(tool, table))
        head += std::format(" -n '__fish_seen_subcommand_from {}'", table.name);
    else
        head += std::format(" -n 'not __fish_seen_subcommand_from {}'", words);
    std::string result = table.ends_with_command ? "" : std::format("{} -f -a '{}'\n", head, words);
    for (const option* each : table.options()) {
        const std::string letter = each->short_name();
        const std::string value =
            takes_file(*each) ? " -r -F" : " -x -a '" + spaced(each->value.words) + "'";
        result += std::format(
            "{}{} -l {}{} -d {}\n", head, letter.empty() ? "" : " -s " + letter.substr(1),
            each->long_name().substr(2), each->is_flag() ? "" : value, shell_word(hint(*each)));
    }
    return result;
}

} // namespace

std::string bash_completion(const program& tool) {
    return std::format(R"(# {}
_taskwire() {{
    local before=$3 first='' words=''
    [[ $before != = ]] || before=${{COMP_WORDS[COMP_CWORD - 2]}}
    ((COMP_CWORD < 2)) || first=${{COMP_WORDS[1]}}
    case $first in
{}    esac
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$2")
}}
complete -F _taskwire taskwire
)",
                       origin, arms(tool, bash_arm));
}

std::string zsh_completion(const program& tool) {
    return std::format("#compdef taskwire\n# {}\ncase ${{words[1,CURRENT-1][2]}} in\n{}esac\n",
                       origin, arms(tool, zsh_arm));
}

std::string fish_completion(const program& tool) {
    std::string result = std::format("# {}\n{}", origin, fish_lines(tool, tool.own));
    for (const command_table& each : tool.subcommands)
        result += fish_lines(tool, each);
    return result;
}

} // namespace taskwire::tools::manual

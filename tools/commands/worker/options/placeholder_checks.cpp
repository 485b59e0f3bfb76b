#include <commands/worker/options/placeholder_checks.hpp>

#include <commands/worker/options/inline_code.hpp>
#include <commands/worker/runners/substitution.hpp>
#include <commands/worker/runners/task_fields.hpp>
#include <common/cli/shell_word.hpp>
#include <common/cli/usage_error.hpp>
#include <common/process/shell.hpp>

#include <algorithm>
#include <format>
#include <span>

namespace taskwire::tools::worker {

namespace {

/// What a shell line writes in place of a placeholder.
struct equivalent {
    std::string placeholder;
    std::string expansion;
};
using equivalents = std::vector<equivalent>;

/// Opening /dev/stdin anew leaves the body on stdin for the rest of the line.
constexpr std::string_view body_assignment = "body=$(cat /dev/stdin); ";

/// Leaves out those that `text` lacks, and those of a template such as `{{.}}` or `{{id}}`.
equivalents used_in(std::string_view text, equivalents candidates) {
    std::erase_if(candidates, [text](const equivalent& each) {
        return !has_placeholder(text, each.placeholder) ||
               text.contains('{' + each.placeholder + '}');
    });
    return candidates;
}

equivalents parallel_placeholders_in(std::string_view text) {
    return used_in(text, {{"{.}", "${body%.*}"},
                          {"{/}", "${body##*/}"},
                          {"{//}", R"($(dirname -- "${body}"))"},
                          {"{/.}", R"($(basename -- "${body%.*}"))"},
                          {"{#}", "${TASK_ID}"},
                          {"{%}", "${TASK_SLOT}"}});
}

equivalents fields_in(std::string_view text) {
    equivalents fields;
    for (const std::string& name : find_field_placeholders(text))
        fields.push_back({"{." + name + '}', "${" + field_variable(name) + '}'});
    return fields;
}

/// Removes the rest of a shell line from the first program that has a `{}` of its own.
std::string_view before_foreign_braces(std::string_view line) {
    std::size_t end = std::min(line.find(" -exec"), line.find("parallel "));
    const std::size_t xargs = line.find("xargs ");
    for (const std::string_view option : {" -I", " -i", " --replace"})
        end = std::min(end, line.find(option, xargs));
    return line.substr(0, end);
}

/// Removes jq's quoted programs apart from their strings, because `{}` and `{id}` are jq's objects.
std::string without_jq_programs(std::string_view line) {
    std::string result;
    bool follows_jq = false;
    bool is_in_program = false;
    bool is_in_string = false;
    for (const char next : line) {
        if (follows_jq && next == '\'')
            is_in_program = !is_in_program;
        else if (is_in_program && next == '"')
            is_in_string = !is_in_string;
        else if (!is_in_program || is_in_string)
            result += next;
        follows_jq = is_in_program || result.ends_with("jq ") ||
                     (follows_jq && next != '\'' && next != '|' && next != ';');
    }
    return result;
}

/// False if corrected_line() could get the quotes wrong, or replace another program's braces.
bool can_correct(std::string_view line) {
    return line.find_first_of("(`") == std::string_view::npos &&
           without_jq_programs(before_foreign_braces(line)) == line;
}

/// Replaces the placeholders in a shell line with their expansions, each in double quotes.
std::string corrected_line(std::string_view line, const equivalents& replacements) {
    std::string result;
    char open_quote = '\0';
    for (std::size_t position = 0; position < line.size();) {
        const auto found = std::ranges::find_if(replacements, [&](const equivalent& each) {
            return is_placeholder_at(line, position, each.placeholder);
        });
        if (found != replacements.end()) {
            result += open_quote == '"'    ? found->expansion
                      : open_quote == '\'' ? "'\"" + found->expansion + "\"'"
                                           : '"' + found->expansion + '"';
            position += found->placeholder.size();
            continue;
        }
        const char next = line[position++];
        const bool is_escaped = open_quote != '\'' && result.ends_with('\\');
        if (!is_escaped && (open_quote == '\0' ? next == '\'' || next == '"' : next == open_quote))
            open_quote = open_quote == '\0' ? next : '\0';
        result += next;
    }
    return result;
}

[[noreturn]] void refuse_unreplaced(const std::string& problem, const std::string& remedy,
                                    const worker_options& options) {
    const bool is_shell_line = options.command.empty();
    throw usage_error(std::format(
        "{}. If it is meant as text, add -I {}. Otherwise {}", problem, is_shell_line ? "''" : "{}",
        options.stays_open ? "read tasks from stdin, and the slot from $TASK_SLOT" : remedy));
}

void refuse_unread_fields(std::string_view text, equivalents fields,
                          const worker_options& options) {
    for (const std::string_view variable : find_required_variables(text))
        fields.push_back({std::format("${}", variable), ""});
    if (!options.reads_fields && !fields.empty())
        refuse_unreplaced(fields.front().placeholder + " needs --fields",
                          "add --fields before the command", options);
}

std::string offer(const std::string& command, bool has_body) {
    return std::format("write this{}: {}",
                       has_body ? ", and add -- if a body can start with a dash" : "", command);
}

/// The remedy if a placeholder of COMMAND is meant as text.
std::string text_remedy(const std::string& placeholder, const worker_options& options) {
    return placeholder == options.body_placeholder ? "add -I @@, and write @@ for the body"
                                                   : "add -I ''";
}

/// The body and the fields in an argument. A placeholder that is the whole argument does not count,
/// because it is not mixed with code: `sh -c {}` asks to run the task.
equivalents task_text_in(const std::string& argument, const std::string& body_expansion,
                         const worker_options& options) {
    equivalents found = options.reads_fields ? fields_in(argument) : equivalents{};
    if (has_placeholder(argument, options.body_placeholder))
        found.push_back({options.body_placeholder, body_expansion});
    std::erase_if(found, [&](const equivalent& each) { return each.placeholder == argument; });
    return found;
}

void refuse_text_in_shell_line(std::size_t position, const worker_options& options) {
    std::vector<std::string> command = options.command;
    command.resize(std::max(command.size(), position + 2), "sh"); // the line's $0
    const std::string parameter = std::format("${{{}}}", command.size() - position - 1);
    const equivalents found = task_text_in(command[position], parameter, options);
    if (found.empty())
        return;
    const bool is_correctable = can_correct(command[position]);
    const bool has_body = found.back().expansion == parameter;
    command[position] = corrected_line(command[position], found);
    if (has_body)
        command.push_back(options.body_placeholder);
    const std::string& placeholder = found.back().placeholder;
    throw usage_error(std::format(
        "{} cannot be part of a shell line, because a task could inject code. If it is meant as "
        "text, {}. Otherwise {}",
        placeholder, text_remedy(placeholder, options),
        is_correctable ? offer(shell_words(command), has_body)
                       : std::format(R"(pass it as an argument, as in sh -c 'job -- "$1"' sh {})",
                                     placeholder)));
}

/// In `sh -c 'job "$1"' {}`, the body becomes `$0`.
void refuse_body_as_shell_name(std::size_t position, const worker_options& options) {
    std::vector<std::string> command = options.command;
    const std::string& line = command[position];
    if (position + 1 == command.size() || line.contains("$0") || line.contains("${0") ||
        !passes_body({"sh", command[position + 1]}, options.body_placeholder))
        return;
    command.insert(command.begin() + static_cast<std::ptrdiff_t>(position) + 1, "sh");
    throw usage_error(std::format("{} would be the shell's $0, which the line does not use; {}",
                                  command[position + 2], offer(shell_words(command), false)));
}

/// The body would take the place of each file that `find` has found.
void refuse_braces_of_find(const std::vector<std::string>& command) {
    const auto action = std::ranges::find_if(
        command, [](const std::string& each) { return each == "-exec" || each == "-execdir"; });
    if (std::find(action, command.end(), "{}") != command.end())
        throw usage_error(std::format("the {{}} after {} would be replaced with the body; add -I "
                                      "@@, and write @@ for the body",
                                      *action));
}

/// Programs such as flock, su, psql and python take code after -c. Others, such as gzip, take a
/// file there, whose name rarely has white space.
void refuse_text_after_c(const std::string& argument, const worker_options& options) {
    const equivalents found = task_text_in(argument, "", options);
    if (!found.empty() &&
        corrected_line(argument, found).find_first_of(" \t\n") != std::string::npos)
        throw usage_error(std::format(
            "{0} cannot be part of the argument after -c, because a task could inject code; pass "
            "it on stdin, or as an argument of its own. If that argument is not code, move -c or "
            "write its long name. If {0} is meant as text, {1}",
            found.back().placeholder, text_remedy(found.back().placeholder, options)));
}

/// The remote shell of ssh also splits a placeholder that is a whole argument.
void refuse_text_in_inline_code(const worker_options& options) {
    const inline_code code = find_inline_code(options.command);
    for (const std::size_t position : code.positions) {
        const std::string& argument = options.command[position];
        const equivalents found =
            task_text_in(code.is_remote ? ' ' + argument : argument, "", options);
        if (!found.empty())
            throw usage_error(std::format(
                "{0} cannot be part of the code that {1} runs, because a task could inject code; "
                "{2}. If every task is safe as code, add -I {{}}. If {0} is meant as text, {3}",
                found.back().placeholder, code.program,
                code.is_remote ? R"-(read the body from stdin, as in ssh HOST 'job -- "$(cat)"')-"
                               : "pass it on stdin, or as an argument of its own",
                text_remedy(found.back().placeholder, options)));
    }
}

} // namespace

void check_shell_placeholders(const std::string& line, const worker_options& options,
                              bool is_replace_given) {
    const std::string text = without_jq_programs(line);
    const std::string_view own_text =
        is_replace_given ? std::string_view{line} : before_foreign_braces(text);
    equivalents found = used_in(own_text, {{options.body_placeholder, "${body}"}});
    if (!is_replace_given) {
        const equivalents others = used_in(text, {{"{file}", "/dev/stdin"},
                                                  {"{id}", "${TASK_ID}"},
                                                  {"{attempt}", "${TASK_ATTEMPT}"},
                                                  {"{slot}", "${TASK_SLOT}"}});
        for (const equivalents& more :
             {others, fields_in(line), parallel_placeholders_in(own_text)})
            found.insert(found.end(), more.begin(), more.end());
        refuse_unread_fields(line, {}, options);
    }
    if (found.empty())
        return;
    std::string corrected = corrected_line(line, found);
    const bool has_body = corrected.contains("${body");
    const bool lacks_fields = !options.reads_fields && !find_required_variables(corrected).empty();
    if (!can_correct(line))
        corrected = std::format(R"(… "{}" …)", found.front().expansion);
    const std::string command =
        std::format("{}--shell {}", lacks_fields ? "--fields " : "",
                    shell_word(std::format("{}{}", has_body ? body_assignment : "", corrected)));
    refuse_unreplaced(found.front().placeholder + " is not replaced in --shell",
                      offer(command, has_body), options);
}

void check_command_placeholders(const worker_options& options, bool is_replace_given) {
    const std::vector<std::string>& command = options.command;
    if (options.body_placeholder.empty())
        return;
    for (const std::size_t position : find_shell_lines(command)) {
        refuse_text_in_shell_line(position, options);
        refuse_body_as_shell_name(position, options);
    }
    for (std::size_t position = 1; position < command.size(); ++position)
        if (command[position - 1] == "-c")
            refuse_text_after_c(command[position], options);
    if (is_replace_given)
        return;
    refuse_braces_of_find(command);
    refuse_text_in_inline_code(options);
    for (const std::string& argument : std::span(command).subspan(1)) {
        refuse_unread_fields(argument, fields_in(argument), options);
        for (const equivalent& each : parallel_placeholders_in(argument))
            refuse_unreplaced(
                std::format("GNU parallel's {} is not replaced", each.placeholder),
                std::format(R"(write "{}" in --shell '{}LINE')", each.expansion, body_assignment),
                options);
    }
}

} // namespace taskwire::tools::worker

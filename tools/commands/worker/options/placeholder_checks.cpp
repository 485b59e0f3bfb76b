#include <commands/worker/options/placeholder_checks.hpp>

#include <commands/worker/runners/substitution.hpp>
#include <commands/worker/runners/task_fields.hpp>
#include <common/cli/shell_word.hpp>
#include <common/cli/usage_error.hpp>
#include <common/process/shell.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <span>

namespace taskwire::tools::worker {

namespace {

/// What a shell line writes in place of a placeholder.
struct equivalent {
    std::string placeholder;
    std::string expansion;
};
using equivalents = std::vector<equivalent>;

constexpr std::string_view body_assignment = "body=$(cat); ";

/// Leaves out those that `text` lacks, and those of a template such as `{{.}}` or `{{id}}`.
equivalents used_in(std::string_view text, equivalents candidates) {
    std::erase_if(candidates, [text](const equivalent& each) {
        return !has_placeholder(text, each.placeholder) ||
               text.find('{' + each.placeholder + '}') != std::string_view::npos;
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
    throw usage_error(fmt::format(
        "{}. If it is meant as text, add -I {}. Otherwise {}", problem, is_shell_line ? "''" : "{}",
        options.stays_open ? "read tasks from stdin, and the slot from $TASK_SLOT" : remedy));
}

void refuse_unread_fields(std::string_view text, equivalents fields,
                          const worker_options& options) {
    for (const std::string_view variable : find_required_variables(text))
        fields.push_back({fmt::format("${}", variable), ""});
    if (!options.reads_fields && !fields.empty())
        refuse_unreplaced(fields.front().placeholder + " needs --fields",
                          "add --fields before the command", options);
}

/// True if each `{}` belongs to `find -exec` or `xargs -I`, because it follows that option.
bool has_foreign_braces(std::string_view line) {
    const std::string_view before = line.substr(0, line.find("{}"));
    return before.find(" -exec") != std::string_view::npos ||
           (before.find("xargs ") != std::string_view::npos &&
            (before.ends_with(" -I") || before.ends_with(" -I ")));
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
    const std::string parameter = fmt::format("${{{}}}", command.size() - position - 1);
    const equivalents found = task_text_in(command[position], parameter, options);
    if (found.empty())
        return;
    command[position] = corrected_line(command[position], found);
    if (found.back().expansion == parameter)
        command.push_back(options.body_placeholder);
    throw usage_error(fmt::format("{} cannot be part of a shell line, because a task could inject "
                                  "code. If it is meant as text, add -I ''. Otherwise write: {}",
                                  found.front().placeholder, shell_words(command)));
}

/// Programs such as flock, su, psql and python take code after -c. Others, such as gzip, take a
/// file there, whose name rarely has white space.
void refuse_text_after_c(const std::string& argument, const worker_options& options) {
    const equivalents found = task_text_in(argument, "", options);
    if (!found.empty() &&
        corrected_line(argument, found).find_first_of(" \t\n") != std::string::npos)
        throw usage_error(fmt::format(
            "{0} cannot be part of the argument after -c, because a task could inject code; pass "
            "it on stdin, or as an argument of its own. If that argument is not code, move -c or "
            "write its long name. If {0} is meant as text, add -I ''",
            found.front().placeholder));
}

} // namespace

void check_shell_placeholders(const std::string& line, const worker_options& options,
                              bool is_replace_given) {
    equivalents found;
    if (is_replace_given || !has_foreign_braces(line))
        found = used_in(line, {{options.body_placeholder, "${body}"}});
    if (!is_replace_given) {
        const equivalents others = used_in(line, {{"{file}", "/dev/stdin"},
                                                  {"{id}", "${TASK_ID}"},
                                                  {"{attempt}", "${TASK_ATTEMPT}"},
                                                  {"{slot}", "${TASK_SLOT}"}});
        for (const equivalents& more : {others, fields_in(line), parallel_placeholders_in(line)})
            found.insert(found.end(), more.begin(), more.end());
        refuse_unread_fields(line, {}, options);
    }
    if (found.empty())
        return;
    std::string corrected = corrected_line(line, found);
    if (corrected.find("${body") != std::string::npos)
        corrected.insert(0, body_assignment);
    const bool lacks_fields = !options.reads_fields && !find_required_variables(corrected).empty();
    refuse_unreplaced(
        found.front().placeholder + " is not replaced in --shell",
        fmt::format("write: {}--shell {}", lacks_fields ? "--fields " : "", shell_word(corrected)),
        options);
}

void check_command_placeholders(const worker_options& options, bool is_replace_given) {
    const std::vector<std::string>& command = options.command;
    if (options.body_placeholder.empty())
        return;
    for (const std::size_t position : find_shell_lines(command))
        refuse_text_in_shell_line(position, options);
    for (std::size_t position = 1; position < command.size(); ++position)
        if (command[position - 1] == "-c")
            refuse_text_after_c(command[position], options);
    if (is_replace_given)
        return;
    for (const std::string& argument : std::span(command).subspan(1)) {
        refuse_unread_fields(argument, fields_in(argument), options);
        for (const equivalent& each : parallel_placeholders_in(argument))
            refuse_unreplaced(
                fmt::format("GNU parallel's {} is not replaced", each.placeholder),
                fmt::format(R"(write "{}" in --shell '{}LINE')", each.expansion, body_assignment),
                options);
    }
}

} // namespace taskwire::tools::worker

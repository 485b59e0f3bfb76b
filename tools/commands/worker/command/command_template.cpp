#include <commands/worker/command/command_template.hpp>

#include <commands/worker/command/command_checks.hpp>
#include <commands/worker/command/shell_placeholders.hpp>
#include <commands/worker/command/shell_syntax.hpp>
#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>
#include <span>

namespace taskwire::tools::worker {

namespace {

/// Refuses braces that may be meant for `find -exec` or GNU parallel. The worker would replace them
/// with the body before that program could insert its own file names.
void refuse_foreign_braces(std::span<const text_template> words) {
    bool follows_exec = false;
    bool follows_parallel = false;
    for (const text_template& word : words) {
        const bool has_path_part =
            std::ranges::any_of(word.placeholders, &placeholder::is_from_parallel);
        if ((follows_exec && word.text == "{}") || (follows_parallel && has_path_part))
            throw usage_error(std::format("add -I @@, and write @@ for the body: {} could also "
                                          "belong to find -exec or parallel",
                                          word.text));
        follows_exec |= word.text == "-exec" || word.text == "-execdir";
        follows_parallel |= names_parallel(word.text);
    }
}

/// Finds the placeholders in one word of the shell line `line`. Only names that are placeholders in
/// the whole line count, because the line's quoting and context decide what is a placeholder.
text_template parse_word(const std::string& word, const text_template& line,
                         const placeholder_options& options) {
    text_template result = find_placeholders(word, {options.body_name});
    std::erase_if(result.placeholders, [&line](const placeholder& each) {
        return !std::ranges::contains(line.placeholders, each.name, &placeholder::name);
    });
    return result;
}

/// Refuses placeholders whose values the shell itself would run: those in the name of a command,
/// and those in the arguments of eval or trap.
void refuse_evaluation(std::span<const text_template> words) {
    const std::string& program = words.front().text;
    for (const placeholder& each : words.front().placeholders)
        if (each.is_task_text())
            refuse_placeholder(each,
                               std::format("name a program before {0}: a task must not choose "
                                           "what is executed. To run each task as a command "
                                           "line, write bash -c {0}",
                                           each.name));
    for (const text_template& word : words)
        if ((program == "eval" || program == "trap") && !word.placeholders.empty())
            refuse_placeholder(
                word.placeholders.front(),
                std::format(R"(assign {0} to a variable, as in x={0}; {1} 'job "$x"': in the )"
                            "arguments of {1}, a task could inject code",
                            word.placeholders.front().name, program));
}

/// True for the shell's conditions. They take no options and no `--`, so their operands may start
/// with a dash.
bool is_condition(std::string_view program) {
    return program == "[" || program == "[[" || program == "test" || program == "case";
}

} // namespace

const placeholder* command_template::find(bool (*predicate)(const placeholder&)) const {
    for (const text_template& part : parts)
        if (const auto found = std::ranges::find_if(part.placeholders, predicate);
            found != part.placeholders.end())
            return &*found;
    return nullptr;
}

bool command_template::has_file() const {
    return find([](const auto& each) { return each.kind == placeholder_kind::file; }) != nullptr;
}

bool command_template::passes_body() const {
    return has_file() || find([](const auto& each) { return each.is_body_text(); }) != nullptr;
}

command_template parse_command(const std::vector<std::string>& words,
                               const placeholder_options& options) {
    const placeholder_syntax syntax{.body_name = options.body_name,
                                    .has_fields =
                                        options.reads_fields || !options.is_body_name_given,
                                    .has_path_parts = !options.is_body_name_given};
    command_template command{.parts = {{words.front()}}};
    for (const std::string& word : std::span(words).subspan(1)) {
        const text_template& part = command.parts.emplace_back(find_placeholders(word, syntax));
        refuse_unreplaced(part, options);
        for (const placeholder& each : part.placeholders)
            if (each.is_from_parallel())
                refuse_beside_template(each, word);
    }
    refuse_injection(command.parts, {}, options);
    if (!options.is_body_name_given)
        refuse_foreign_braces(command.parts);
    command.operands = find_operands(command.parts);
    return command;
}

command_template parse_shell_line(const std::string& line, const placeholder_options& options) {
    const shell_syntax syntax = parse_shell_syntax(line);
    command_template result{.parts = {find_shell_placeholders(line, syntax, options)},
                            .is_shell_line = true};
    const text_template& whole = result.parts.front();
    refuse_unreplaced(whole, options);
    for (const simple_command& command : syntax.commands) {
        std::vector<text_template> words;
        words.reserve(command.words.size());
        for (const std::string& each : command.words)
            words.push_back(parse_word(each, whole, options));
        if (words.empty())
            continue;
        refuse_evaluation(words);
        refuse_injection(words, parse_word(std::string(trimmed(command.input)), whole, options),
                         options);
        if (!is_condition(words.front().text))
            result.operands.append_range(find_operands(words));
    }
    return result;
}

std::string variable_of(const placeholder& key, const text_template& line) {
    const auto first = std::ranges::find(line.placeholders, key.name, &placeholder::name);
    return std::format("TASK_PLACEHOLDER_{}", first - line.placeholders.begin() + 1);
}

/// A placeholder becomes `${V+"$V"}`, which expands to one word both with and without surrounding
/// double quotes. A script of several lines is wrapped in `{ }`, because an error in an expansion
/// ends only the current top-level command, even with errexit. A single line is not wrapped, so
/// that bash can exec the line's command instead of forking.
std::string shell_script(const text_template& line) {
    const std::string script = replace_placeholders(line, [&line](const placeholder& each) {
        return std::format(R"(${{{0}+"${0}"}})", variable_of(each, line));
    });
    return trimmed(script).contains('\n') ? std::format("{{ :; {}\n}}", script) : script;
}

} // namespace taskwire::tools::worker

#include <commands/worker/command/shell_placeholders.hpp>

#include <commands/worker/command/command_checks.hpp>
#include <common/cli/usage_error.hpp>
#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>
#include <sstream>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// True for the placeholders that find, xargs or GNU parallel have as well.
bool is_contested(const placeholder& key) {
    return key.name == "{}" || key.is_from_parallel();
}

/// True if `key` is an argument of find -exec, xargs or GNU parallel, which replace such braces
/// themselves. `command` is the text from the start of the command up to and including `key`.
/// Quotes are ignored, because a quoted word can be a command line of its own, as for ssh.
bool replaces_braces(std::string command, const placeholder& key) {
    std::erase_if(command, [](char each) { return std::string_view{"\"'\\"}.contains(each); });
    std::istringstream words(command);
    bool is_wrapped = false;
    bool is_in_xargs = false;
    for (std::string previous, word; words >> word; previous = word) {
        const std::string name = word.substr(word.find_last_of("/(|;") + 1);
        is_wrapped = is_wrapped || (previous.empty() && names_wrapper(word));
        if (name == "parallel" && (previous.empty() || previous.ends_with('|') || is_wrapped))
            return !command.contains(" :::"); // after :::, the braces are input to parallel
        const bool names_braces = word == "-i" || word == "--replace" || word == "-i{}" ||
                                  word == "--replace={}" || (previous + word).ends_with("I{}");
        if (key.name == "{}" &&
            (word == "-exec" || word == "-execdir" || (is_in_xargs && names_braces)))
            return true;
        is_in_xargs = is_in_xargs || name == "xargs";
    }
    return false;
}

/// A looser test than replaces_braces(): true if the text mentions find -exec, xargs -I or GNU
/// parallel anywhere.
bool may_replace_braces(std::string_view text) {
    const std::string_view xargs = text.substr(std::min(text.find("xargs "), text.size()));
    return text.contains(" -exec") || text.contains(" --exec") || text.contains("parallel ") ||
           xargs.contains(" -I") || xargs.contains(" -i") || xargs.contains(" --replace");
}

/// Removes the placeholders that are really braces for find, xargs or GNU parallel, so that those
/// stay as text. Throws if the line also has braces that seem to mean the body, because the two
/// kinds cannot be distinguished reliably.
void remove_foreign_braces(text_template& line, const shell_syntax& syntax,
                           const placeholder_options& options) {
    const std::string text = without_jq_programs(line.text);
    bool has_doubtful_braces = false;
    std::erase_if(line.placeholders, [&](const placeholder& each) {
        if (!is_contested(each))
            return false;
        const std::size_t end = each.position + each.name.size();
        const std::size_t start = syntax.characters[each.position].command_start.value_or(end);
        const bool is_foreign = replaces_braces(text.substr(start, end - start), each);
        has_doubtful_braces |= is_foreign || may_replace_braces(text.substr(0, each.position));
        return is_foreign && !(options.is_body_name_given && each.kind == placeholder_kind::body);
    });
    const auto own = std::ranges::find_if(line.placeholders, is_contested);
    if (has_doubtful_braces && own != line.placeholders.end() && options.body_name == "{}")
        throw usage_error(
            std::format("add -I @@, and write @@ for the body: after the word -exec, xargs or "
                        "parallel, {} could also belong to another program. If the line does not "
                        "need the body, add -I ''",
                        own->name));
}

bool follows_arg(std::string_view line, std::size_t position) {
    const std::string_view before = trimmed(line.substr(0, position));
    return before.substr(0, before.rfind(' ')).ends_with(" --arg");
}

/// True for braces that are part of a comment, a jq program, a template or bash's own expansion.
bool is_text(const placeholder& key, std::string_view text_outside_jq, shell_quoting quoting,
             const placeholder_options& options) {
    if (quoting == shell_quoting::comment)
        return true;
    if (key.kind == placeholder_kind::field) // as in `mv file{.new,}`
        return !options.reads_fields && quoting == shell_quoting::none && key.name.contains(',') &&
               !key.name.contains(' ');
    const std::string_view rest = text_outside_jq.substr(key.position);
    if (!rest.starts_with(key.name))
        return !options.is_body_name_given || key.kind != placeholder_kind::body;
    return text_outside_jq.substr(0, key.position).ends_with('{') &&
           rest.substr(key.name.size()).starts_with('}');
}

/// With -I, a line has placeholders only if the body's placeholder is among them. In a line without
/// it, other placeholders such as {id} are plain text if they are in single quotes or escaped.
/// Otherwise they are ambiguous, and are refused.
void require_body_name(text_template& line, const shell_syntax& syntax,
                       const placeholder_options& options) {
    if (std::ranges::contains(line.placeholders, placeholder_kind::body, &placeholder::kind))
        return;
    for (const placeholder& each : std::exchange(line.placeholders, {}))
        if (syntax.characters[each.position].quoting != shell_quoting::literal)
            refuse_placeholder(each, std::format("remove -I, or write a variable such as $TASK_ID "
                                                 "instead of {}: with -I, a shell line has "
                                                 "placeholders only if {} is among them",
                                                 each.name, options.body_name));
}

} // namespace

/// The program is the first text in single quotes, unless that is the VALUE of `--arg NAME VALUE`.
std::string without_jq_programs(std::string line) {
    std::size_t position = 0;
    while ((position = line.find("jq ", position)) != std::string::npos) {
        position = line.find_first_of("'|;", position);
        while (position < line.size() && line[position] == '\'' && follows_arg(line, position))
            position =
                line.find_first_of("'|;", std::min(line.find('\'', position + 1), line.size()) + 1);
        if (position >= line.size() || line[position] != '\'')
            continue;
        const std::size_t end = std::min(line.find('\'', position + 1), line.size());
        bool is_in_string = false;
        for (++position; position < end; ++position)
            if (line[position] == '"')
                is_in_string = !is_in_string;
            else if (!is_in_string)
                line[position] = ' ';
    }
    return line;
}

void refuse_beside_template(const placeholder& key, std::string_view text) {
    if (text.contains('{' + key.name + '}'))
        refuse_placeholder(key,
                           std::format("move {{{0}}} into a file or a variable: beside it, {0} "
                                       "could also belong to a template",
                                       key.name));
}

text_template find_shell_placeholders(const std::string& line, const shell_syntax& syntax,
                                      const placeholder_options& options) {
    text_template result = find_placeholders(line, {options.body_name});
    const std::string text_outside_jq = without_jq_programs(line);
    std::erase_if(result.placeholders, [&](const placeholder& each) {
        return is_text(each, text_outside_jq, syntax.characters[each.position].quoting, options);
    });
    remove_foreign_braces(result, syntax, options);
    if (options.is_body_name_given)
        require_body_name(result, syntax, options);
    for (placeholder& each : result.placeholders) {
        const shell_quoting quoting = syntax.characters[each.position].quoting;
        if (quoting == shell_quoting::literal)
            refuse_placeholder(each, std::format("write {} without quotes, or in double quotes: it "
                                                 "is not replaced in single quotes, in a quoted "
                                                 "here-document, or after \\ or $",
                                                 each.name));
        refuse_beside_template(each, text_outside_jq);
        each.is_quoted = quoting == shell_quoting::double_quotes;
    }
    return result;
}

} // namespace taskwire::tools::worker

#include <commands/worker/command/field_use.hpp>

#include <commands/worker/command/shell_placeholders.hpp>
#include <commands/worker/command/variables.hpp>
#include <common/cli/shell_word.hpp>

namespace taskwire::tools::worker {

namespace {

/// The names in the braces of `text`, apart from a shell's `${name}` and a template's `{{name}}`.
std::vector<std::string> find_braced_names(std::string_view text) {
    std::vector<std::string> names;
    for (std::size_t start = text.find('{'); start != std::string_view::npos;
         start = text.find('{', start + 1)) {
        const std::string_view before = text.substr(0, start);
        const std::size_t end = text.find('}', start);
        if (end != std::string_view::npos && end > start + 1 && !before.ends_with('$') &&
            !before.ends_with('{'))
            names.emplace_back(text.substr(start + 1, end - start - 1));
    }
    return names;
}

} // namespace

field_use find_field_use(const command_template& command, const placeholder_options& options,
                         bool reads_stdin) {
    field_use use;
    std::string text; // the command line, as a shell would get it
    for (const text_template& part : command.parts) {
        for (const placeholder& each : part.placeholders)
            if (each.kind == placeholder_kind::field)
                use.paths.push_back(each.name.substr(2, each.name.size() - 3));
        text +=
            command.is_shell_line ? part.text : shell_word(without_jq_programs(part.text)) + ' ';
    }
    const bool names_field = !use.paths.empty() || text.contains(field_prefix);
    use.needs_every_variable = !names_field && !reads_stdin;
    // If a shell line uses field placeholders, its author knows about the dot, so {id} and {file}
    // are meant as the built-in placeholders. Any other name in braces may still lack its dot.
    const bool has_other_names = command.is_shell_line && !use.paths.empty();
    if (has_other_names)
        text = replace_placeholders(command.parts.front(), [](const placeholder&) { return ""; });
    if (!options.is_body_name_given && (!names_field || has_other_names))
        use.undotted_names = find_braced_names(without_jq_programs(text));
    return use;
}

} // namespace taskwire::tools::worker

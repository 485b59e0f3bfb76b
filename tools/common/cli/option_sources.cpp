#include <common/cli/option_sources.hpp>

#include <common/cli/config_file.hpp>
#include <common/cli/foreign_options.hpp>
#include <common/cli/mistakes.hpp>
#include <common/cli/option_value.hpp>
#include <common/cli/usage_error.hpp>

#include <cstdlib>
#include <format>

namespace taskwire::tools {

namespace {

/// True if the comment after a value may be meant as part of the value. Real comments mostly have a
/// blank after their `#`.
bool may_belong_to_value(std::string_view comment, const option& known_option) {
    return comment.size() > 1 &&
           (is_free_text(known_option) || (comment[1] != ' ' && comment[1] != '\t'));
}

std::string hint_for(const command_table& table, const std::string& name) {
    if (const auto advice = advise_on_foreign_option(table.name, "--" + name); !advice.empty())
        return std::format("; {}", advice);
    const std::string meant = nearest_option(table, name);
    return meant.empty() ? "" : "; did you mean " + table.find(meant)->long_name().substr(2) + "?";
}

} // namespace

option_values read_environment(const command_table& table) {
    option_values result;
    for (const option* each : table.options()) {
        const std::string variable = environment_name(*each);
        const char* value = each->is_built_in() ? nullptr : std::getenv(variable.c_str());
        if (value != nullptr && *value != '\0' && !table.typed_only.contains(each->long_name()))
            result[each->long_name().substr(2)].push_back({value, "$" + variable});
    }
    return result;
}

option_values read_config(const command_table& table, const std::string& path,
                          std::vector<std::string>& warnings) {
    option_values result;
    for (const config_entry& entry : read_config_file(path, table.section, warnings)) {
        const option* known = table.find("--" + entry.name);
        // An unknown option may be meant for another subcommand: commands such as `status` share
        // the worker's section, which may hold `api-url` although workers do not have that option.
        const bool is_for_others = table.shares_section() || entry.name == "api-url";
        if (known == nullptr ? is_for_others : table.typed_only.contains(known->long_name()))
            continue;
        if (known == nullptr || known->is_built_in())
            throw usage_error(std::format("{}: unknown option '{}'{}", entry.place, entry.name,
                                          known == nullptr ? hint_for(table, entry.name) : ""));
        const std::string& name = entry.name;
        if (name == "config")
            throw usage_error(
                std::format("{}: a configuration file cannot include another one", entry.place));
        if (may_belong_to_value(entry.comment, *known))
            warnings.push_back(std::format("{}: the value of '{}' ends at '{}', which starts a "
                                           "comment; quote the value to keep all of it",
                                           entry.place, name, entry.comment.front()));
        result[name].push_back({entry.value, entry.place, !entry.is_in_section});
    }
    return result;
}

} // namespace taskwire::tools

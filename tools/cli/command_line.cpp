#include <cli/command_line.hpp>

#include <cli/arguments.hpp>
#include <cli/config_file.hpp>
#include <cli/help.hpp>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>

namespace taskwire::tools {

namespace {

/// One value and its place, which an error about it names.
struct sourced_value {
    std::string value;
    std::string place;
};

/// By long name, without its dashes.
using option_values = std::map<std::string, std::vector<sourced_value>, std::less<>>;

option_values read_environment(const command_table& table) {
    option_values result;
    for (const option* each : table.options()) {
        const std::string variable = environment_name(*each);
        const char* value = each->is_built_in() ? nullptr : std::getenv(variable.c_str());
        if (value != nullptr && *value != '\0')
            result[each->long_name().substr(2)].push_back({value, "$" + variable});
    }
    return result;
}

/// True if what stands behind a value may belong to it. Comments mostly have a blank after their
/// `#`.
bool may_belong_to_value(std::string_view comment, const option& of) {
    return comment.size() > 1 && (is_free_text(of) || (comment[1] != ' ' && comment[1] != '\t'));
}

option_values read_config(const command_table& table, const std::string& path,
                          std::vector<std::string>& warnings) {
    option_values result;
    for (const config_entry& entry : read_config_file(path, table.section, warnings)) {
        const option* known = table.find("--" + entry.name);
        if (known == nullptr && table.is_subcommand())
            continue;
        if (known == nullptr || known->is_built_in()) {
            const std::string meant = known == nullptr ? nearest_option(table, entry.name) : "";
            throw usage_error(
                fmt::format("{}: there is no option '{}'{}", entry.place, entry.name,
                            meant.empty() ? "" : "; did you mean " + meant.substr(2) + "?"));
        }
        const std::string& name = entry.name;
        if (name == "config")
            throw usage_error(
                fmt::format("{}: a configuration file cannot name another", entry.place));
        if (may_belong_to_value(entry.comment, *known))
            warnings.push_back(fmt::format("{}: the value of '{}' ends before '{}', which begins a "
                                           "comment; quotes around the value keep it whole",
                                           entry.place, name, entry.comment.front()));
        result[name].push_back({entry.value, entry.place});
    }
    return result;
}

/// Adds a row of the table to the parser, by the kind of its target.
struct option_adder {
    CLI::App& app;
    const option& row;

    void operator()(bool* flag) const { app.add_flag(row.names, *flag); }
    void operator()(int* count) const { app.add_flag(row.names, *count); }
    void operator()(std::vector<std::string>* list) const {
        app.add_option(row.names, *list)->type_name(row.value.name)->allow_extra_args(false);
    }
    void operator()(const value_parser& parse) const {
        const auto take = [&parse, name = row.long_name()](const std::string& text) {
            if (const std::string fault = parse(text); !fault.empty())
                throw CLI::ValidationError(name, fault);
        };
        app.add_option_function<std::string>(row.names, take)->type_name(row.value.name);
    }
    void operator()(built_in what) const {
        if (what == built_in::help)
            app.set_help_flag(row.names);
        else
            app.set_version_flag(row.names, "taskwire " TASKWIRE_VERSION);
    }
};

/// CLI11 compares each option that it gets with all others, which would be most of the work of a
/// short run. So it gets only those that may be needed.
bool may_be_named(const option& row, const std::vector<std::string>& arguments) {
    return std::ranges::any_of(arguments, [&row](const std::string& each) {
        if (each.starts_with("--"))
            return each.starts_with(row.long_name());
        return each.starts_with('-') &&
               each.find_first_of(row.short_name(), 1) != std::string::npos;
    });
}

std::set<std::string> given_options(const CLI::App& app) {
    std::set<std::string> result;
    for (const CLI::Option* each : app.get_options())
        if (each->count() > 0 && each->nonpositional())
            result.insert(each->get_name());
    return result;
}

/// A reader that fills options from sources, the strongest first.
class filler {
  public:
    filler(CLI::App& app, const command_table& table) : app_(app), table_(table) {
        for (const std::string& name : given_options(app))
            decide(name.substr(2));
    }

    void fill_from(const option_values& values) {
        std::vector<std::string> filled;
        for (const auto& [name, given] : values)
            if (!decided_.contains(name) && is_first_choice(name, values)) {
                set(name, given);
                filled.push_back(name);
            }
        for (const std::string& name : filled)
            decide(name);
    }

  private:
    void decide(const std::string& name) {
        decided_.insert(name);
        for (const auto& group : table_.only_one)
            if (std::find(group.begin(), group.end(), name) != group.end())
                decided_.insert(group.begin(), group.end());
    }

    bool is_first_choice(const std::string& name, const option_values& values) const {
        for (const auto& group : table_.only_one) {
            const auto here = std::find(group.begin(), group.end(), name);
            if (here != group.end() &&
                std::any_of(group.begin(), here,
                            [&](const std::string& better) { return values.contains(better); }))
                return false;
        }
        return true;
    }

    void set(const std::string& name, const std::vector<sourced_value>& given) const {
        const option& row = *table_.find("--" + name);
        if (app_.get_option_no_throw("--" + name) == nullptr)
            std::visit(option_adder{app_, row}, row.value.target);
        CLI::Option* parser = app_.get_option("--" + name);
        try {
            for (const sourced_value& each : given) {
                if (const std::string fault = fault_of_value(row, each.value); !fault.empty())
                    throw usage_error(fmt::format("{}: --{} {}", each.place, name, fault));
                parser->add_result(each.value);
            }
            parser->run_callback();
        } catch (const CLI::Error& fault) {
            throw usage_error(fmt::format("{}: {}", given.back().place, fault.what()));
        }
    }

    CLI::App& app_;
    const command_table& table_;
    std::set<std::string> decided_;
};

/// CLI11 must not parse them: it would split [1,2] into two.
std::vector<std::string> operands_of(const CLI::App& app) {
    std::vector<std::string> result = app.remaining();
    if (app.get_prefix_command()) {
        while (!result.empty() && result.front() == "--") // before QUEUE, before COMMAND, or both
            result.erase(result.begin());
        const auto& first = app.get_option("QUEUE")->results();
        result.insert(result.begin(), first.empty() ? "" : first.front());
    } else if (const auto end = std::ranges::find(result, "--"); end != result.end()) {
        result.erase(end);
    }
    return result;
}

bool ends_with_literal(const CLI::App& app) {
    const std::vector<std::string> words = app.remaining();
    return words.end() - std::ranges::find(words, "--") > 1;
}

} // namespace

command_line parse_command_line(const command_table& table, std::vector<std::string> arguments,
                                std::vector<std::string>& warnings) {
    CLI::App app;
    if (table.ends_with_command)
        app.prefix_command()->add_option("QUEUE");
    else
        app.allow_extras();
    for (const option* each : table.options())
        if (each->is_built_in() || may_be_named(*each, arguments))
            std::visit(option_adder{app, *each}, each->value.target);
    arguments = check_arguments(table, arguments);
    std::reverse(arguments.begin(), arguments.end());
    try {
        app.parse(std::move(arguments));
    } catch (const CLI::CallForHelp&) {
        return {render_help(table)};
    } catch (const CLI::CallForVersion& version) {
        return {std::string(version.what()) + "\n"};
    } catch (const CLI::Error& fault) {
        throw usage_error(fault.what());
    }
    const std::set<std::string> typed = given_options(app);
    filler fill(app, table);
    fill.fill_from(read_environment(table));
    if (given_options(app).contains("--config"))
        fill.fill_from(read_config(table, app.get_option("--config")->results().back(), warnings));
    return {.operands = operands_of(app),
            .given = given_options(app),
            .typed = typed,
            .ends_with_literal = ends_with_literal(app)};
}

} // namespace taskwire::tools

#include <common/cli/command_line.hpp>

#include <common/cli/help.hpp>
#include <common/cli/mistakes.hpp>
#include <common/cli/option_sources.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <format>
#include <set>

namespace taskwire::tools {

namespace {

/// See pad_empty_values().
std::string without_padding(std::string text) {
    if (text.ends_with('\0'))
        text.pop_back();
    return text;
}

/// CLI11's errors about the number of values begin with the option's name.
std::string describe_parse_error(const CLI::Error& fault, const command_table& table) {
    constexpr std::string_view bad_flag = "Could not convert: ";
    const std::string_view text = fault.what();
    if (text.starts_with(bad_flag))
        return std::format("{} takes no value other than true or false",
                           text.substr(bad_flag.size(), text.find(" =") - bad_flag.size()));
    const option* const row = table.find(text.substr(0, text.find(':')));
    if (row == nullptr || fault.get_name() != "ArgumentMismatch")
        return fault.what();
    return text.ends_with("missing")
               ? std::format("{} needs a value ({})", row->long_name(), row->value.name)
               : std::format("{} can be given only once", row->long_name());
}

/// Adds a row of the table to the parser, by the kind of its target.
struct option_adder {
    CLI::App& app;
    const option& row;

    void operator()(bool* flag) const { app.add_flag(row.names, *flag); }
    void operator()(int* count) const { app.add_flag(row.names, *count); }
    void operator()(std::vector<std::string>* list) const {
        app.add_option(row.names, *list)->transform(without_padding)->allow_extra_args(false);
    }
    void operator()(const value_parser& parse) const {
        const auto take = [&parse, name = row.long_name()](const std::string& text) {
            if (const auto result = parse(text); !result)
                throw CLI::ValidationError(name, result.error());
        };
        app.add_option_function<std::string>(row.names, take)->transform(without_padding);
    }
    void operator()(built_in /*what*/) const { app.add_flag(row.names); }
};

/// True if an argument may name this option. CLI11 compares each added option with all others,
/// which would be most of the work of a short run. So only the options that may be needed are
/// added.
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
                if (given.back().is_for_all_tools)
                    inherited_["--" + name] = given.back().place;
            }
        for (const std::string& name : filled)
            decide(name);
    }

    const std::map<std::string, std::string>& inherited() const { return inherited_; }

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
                    throw usage_error(std::format("{}: --{} {}", each.place, name, fault));
                parser->add_result(each.value);
            }
            parser->run_callback();
        } catch (const CLI::Error& fault) {
            throw usage_error(
                std::format("{}: {}", given.back().place, describe_parse_error(fault, table_)));
        }
    }

    CLI::App& app_;
    const command_table& table_;
    std::set<std::string> decided_;
    std::map<std::string, std::string> inherited_;
};

/// CLI11 would take the argument after `--name=` as the value. A NUL, which no argument can
/// contain, fills the gap until the parse is over.
std::vector<std::string> pad_empty_values(std::vector<std::string> arguments) {
    for (std::string& each : arguments)
        if (each.starts_with("--") && each.find('=') + 1 == each.size())
            each += '\0';
    return arguments;
}

std::vector<std::string> unpadded(std::vector<std::string> words) {
    std::ranges::transform(words, words.begin(), without_padding);
    return words;
}

/// The operands are left in CLI11's list of extra arguments, because as positionals, CLI11 would
/// split `[1,2]` into two values. Only QUEUE is declared as a positional: CLI11 starts the command
/// at the first operand that no positional takes.
void declare(CLI::App& app, const command_table& table, const std::vector<std::string>& arguments) {
    app.set_help_flag();
    app.allow_extras();
    if (table.ends_with_command)
        app.prefix_command()->add_option("QUEUE");
    for (const option* each : table.options())
        if (may_be_named(*each, arguments))
            std::visit(option_adder{app, *each}, each->value.target);
}

std::string queue_operand(const CLI::App& app) {
    const auto& results = app.get_option("QUEUE")->results();
    return results.empty() ? "" : without_padding(results.front());
}

parsed_arguments collect(const CLI::App& app, const command_table& table,
                         const std::vector<std::string>& arguments) {
    parsed_arguments result;
    for (const std::string& name : given_options(app)) {
        const option* const row = table.find(name);
        for (std::string& each : unpadded(app.get_option(name)->results()))
            if (!row->is_flag() || each.empty())
                result.values.push_back({row, std::move(each)});
    }
    const std::vector<std::string> extras = unpadded(app.remaining());
    const auto dashes = std::ranges::find(extras, "--");
    auto end = dashes;
    if (table.ends_with_command) {
        const std::string queue = queue_operand(app);
        const bool is_literal =
            std::ranges::find(arguments, queue) > std::ranges::find(arguments, "--");
        (is_literal ? result.literals : result.unclaimed).push_back(queue);
        end = std::find_if(extras.begin(), dashes,
                           [](const std::string& each) { return !each.starts_with('-'); });
        end += end == dashes ? 0 : 1; // COMMAND itself may be a mistyped option
    }
    result.unclaimed.insert(result.unclaimed.end(), extras.begin(), end);
    result.literals.insert(result.literals.end(), end, extras.end());
    return result;
}

/// The text for -h, --help or --version, if one of them is given as an option.
std::optional<std::string> answer_of(const CLI::App& app, const command_table& table,
                                     const std::vector<std::string>& arguments) {
    const std::set<std::string> given = given_options(app);
    if (given.contains("--help")) {
        const auto first = std::ranges::find_if(
            arguments, [](const std::string& each) { return each == "-h" || each == "--help"; });
        if (first != arguments.end())
            return *first == "-h" ? render_short_help(table) : render_help(table);
    }
    return given.contains("--version") ? std::optional(version_text()) : std::nullopt;
}

std::vector<std::string> operands_of(const CLI::App& app) {
    std::vector<std::string> result = unpadded(app.remaining());
    if (app.get_prefix_command()) {
        while (!result.empty() && result.front() == "--") // before QUEUE, before COMMAND, or both
            result.erase(result.begin());
        result.insert(result.begin(), queue_operand(app));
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

void warn_if_typed(const command_line& line, const std::vector<std::string>& options,
                   std::string_view when, std::vector<std::string>& warnings) {
    for (const std::string& each : options)
        if (line.typed.contains(each))
            warnings.push_back(std::format("{} has no effect {}", each, when));
}

const char* version_number() {
    return TASKWIRE_VERSION;
}

std::string version_text() {
    return "taskwire " TASKWIRE_VERSION "\n";
}

command_line parse_command_line(const command_table& table,
                                const std::vector<std::string>& arguments,
                                std::vector<std::string>& warnings) {
    CLI::App app;
    declare(app, table, arguments);
    std::string error;
    try {
        app.parse(pad_empty_values({arguments.rbegin(), arguments.rend()}));
    } catch (const CLI::Error& fault) {
        error = describe_parse_error(fault, table);
    }
    if (auto answer = answer_of(app, table, arguments))
        return {std::move(answer)};
    refuse_mistakes(table, arguments, collect(app, table, arguments));
    if (!error.empty())
        throw usage_error(error);
    const std::set<std::string> typed = given_options(app);
    if (typed.contains("--help")) // among other short options
        return {render_short_help(table)};
    filler fill(app, table);
    fill.fill_from(read_environment(table));
    if (given_options(app).contains("--config"))
        fill.fill_from(read_config(table, app.get_option("--config")->results().back(), warnings));
    if (table.has_own_url != nullptr)
        *table.has_own_url =
            given_options(app).contains("--url") && !fill.inherited().contains("--url");
    return {.operands = operands_of(app),
            .given = given_options(app),
            .typed = typed,
            .ends_with_literal = ends_with_literal(app),
            .inherited = fill.inherited()};
}

} // namespace taskwire::tools

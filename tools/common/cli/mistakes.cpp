#include <common/cli/mistakes.hpp>

#include <common/cli/foreign_options.hpp>
#include <common/cli/nearest_name.hpp>
#include <common/cli/option_value.hpp>
#include <common/cli/usage_error.hpp>

#include <algorithm>
#include <array>
#include <format>

namespace taskwire::tools {

namespace {

/// The characters that word processors and web pages substitute for '-' and "--": U+2010 to U+2015,
/// and the minus sign.
constexpr std::array<std::string_view, 7> long_dashes{"\u2010", "\u2011", "\u2012", "\u2013",
                                                      "\u2014", "\u2015", "\u2212"};

std::size_t dash_size(std::string_view text) {
    const auto* const found =
        std::find_if(long_dashes.begin(), long_dashes.end(),
                     [text](std::string_view each) { return text.starts_with(each); });
    return found == long_dashes.end() ? text.starts_with('-') : found->size();
}

std::string_view without_dashes(std::string_view text) {
    while (dash_size(text) > 0)
        text.remove_prefix(dash_size(text));
    return text;
}

/// Returns the part before any `=`: `--name` for `--name=value`.
std::string_view name_in(std::string_view argument) {
    return argument.substr(0, argument.find('='));
}

/// Returns the argument in a form that is safe to print in an error. Only what looks like an
/// option's name is shown, such as `-mails`. Anything else may be a password, and is cut to `-p…`.
std::string shown(std::string_view argument) {
    const std::string_view name = name_in(argument);
    const std::string_view letters = without_dashes(name);
    const bool is_name = std::all_of(letters.begin(), letters.end(),
                                     [](char c) { return c == '-' || (c >= 'a' && c <= 'z'); });
    return is_name || argument.starts_with("--") || name.size() <= 2
               ? std::string(name)
               : std::string(argument.substr(0, 2)) + "…";
}

using argument_list = std::vector<std::string>;

bool is_long_option(const command_table& table, std::string_view name) {
    return name.size() > 1 && table.find("--" + std::string(name)) != nullptr;
}

[[noreturn]] void refuse(const command_table& table, const std::string& argument) {
    const std::string_view name = name_in(argument);
    const std::string_view letters = without_dashes(name);
    const std::string problem = argument.front() == '-'
                                    ? std::format("unknown option '{}'", shown(argument))
                                    : std::format("'{}' starts with a long dash", shown(argument));
    const bool has_number = name.find_first_of("0123456789") == 2; // as in -P4
    const std::string_view advice =
        advise_on_foreign_option(table.name, has_number ? name.substr(0, 2) : name);
    if (!advice.empty())
        throw usage_error(std::format("{}; {}", problem, advice));
    if (const std::string meant = nearest_option(table, letters); !meant.empty()) {
        const std::string value = argument.substr(name.size());
        // With `=value`, suggest the long name: a short option would read `=` as part of the value.
        const std::string right = value.empty() ? meant : table.find(meant)->long_name() + value;
        const bool is_sure = is_surely_meant(letters, without_dashes(meant));
        throw usage_error(std::format("{}; did you mean {}?", problem, meant),
                          {argument, is_sure ? argument_list{right} : argument_list{}});
    }
    if (table.operands.empty() || argument.starts_with("--"))
        throw usage_error(problem);
    // No corrected command line is suggested, because the argument is more often an option of
    // another program.
    throw usage_error(
        std::format("{}; put -- before {} that starts with '-'", problem, table.operands));
}

/// True if `value` was typed as a separate argument after its option, as in `--delay 5s`.
bool follows_its_option(const parsed_arguments::given_value& value,
                        const argument_list& arguments) {
    const auto is_pair = [&value](const std::string& name, const std::string& next) {
        const bool is_short = name.size() > 1 && name[0] == '-' && name[1] != '-' &&
                              value.row->short_name().ends_with(name.back());
        return next == value.text && (is_short || name == value.row->long_name());
    };
    return std::ranges::adjacent_find(arguments, is_pair) != arguments.end();
}

bool is_value_or_literal(const std::string& argument, const parsed_arguments& parsed) {
    return std::ranges::count(parsed.literals, argument) > 0 ||
           std::ranges::count(parsed.values, argument, &parsed_arguments::given_value::text) > 0;
}

void check_value(const command_table& table, const argument_list& arguments,
                 const parsed_arguments::given_value& value) {
    const std::string option_name = value.row->long_name();
    const std::string_view name = name_in(value.text);
    if (name.starts_with("--") && is_long_option(table, name.substr(2)) &&
        follows_its_option(value, arguments))
        throw usage_error(std::format("{} needs a value, but {} is an option", option_name, name));
    if (const std::string fault = fault_of_value(*value.row, value.text); !fault.empty())
        throw usage_error(std::format("{} {}", option_name, fault));
}

/// Returns the argument as it was typed, of which `unclaimed` may be only the remainder. For
/// example, from `-qx` CLI11 takes -q and leaves `-x` unclaimed.
std::string typed_argument(const std::string& unclaimed, const argument_list& arguments) {
    if (std::ranges::count(arguments, unclaimed) > 0)
        return unclaimed;
    const auto found = std::ranges::find_if(arguments, [&](const std::string& each) {
        return each.starts_with('-') && each.ends_with(std::string_view(unclaimed).substr(1));
    });
    return found == arguments.end() ? unclaimed : *found;
}

} // namespace

std::string nearest_option(const command_table& table, std::string_view typed) {
    const std::string letters(typed);
    if (typed.size() == 1)
        return table.find("-" + letters) != nullptr ? "-" + letters : "";
    std::vector<std::string> names;
    for (const option* each : table.options())
        names.push_back(each->long_name().substr(2));
    const std::string name = nearest_name(typed, names);
    return name.empty() ? "" : "--" + name;
}

void refuse_mistakes(const command_table& table, const std::vector<std::string>& arguments,
                     const parsed_arguments& parsed) {
    for (const std::string& each : arguments)
        if (each.starts_with('-') && is_long_option(table, name_in(each).substr(1)) &&
            !is_value_or_literal(each, parsed))
            refuse(table, each);
    for (const std::string& each : parsed.unclaimed) {
        if (each.size() > 1 && each.starts_with('-'))
            refuse(table, typed_argument(each, arguments));
        const std::string_view text = without_dashes(each);
        const bool is_pasted = text.size() + 1 < each.size() && !text.starts_with(' ');
        const bool is_first = &each == &parsed.unclaimed.front();
        if (is_pasted && (is_first || is_long_option(table, name_in(text))))
            refuse(table, each);
    }
    for (const parsed_arguments::given_value& each : parsed.values)
        check_value(table, arguments, each);
}

} // namespace taskwire::tools

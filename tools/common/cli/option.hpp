#pragma once

#include <expected>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

/// The table of a subcommand's options. The parser, the help, the environment variables, the keys
/// of --config, the manual pages and the shells' completions all come from it.
namespace taskwire::tools {

/// Reads a value into its variable. *Errors*: returns what is wrong.
using value_parser = std::function<std::expected<void, std::string>(const std::string&)>;

/// What the parser answers itself.
enum class built_in { help, version };

/// What an option takes, and where it puts that; <cli/takes.hpp> makes these.
/// *Lifetimes*: the variable is borrowed.
struct option_value {
    std::string name = {}; // in the help: "TIME"; "" for a flag
    std::variant<value_parser, bool*, int*, std::vector<std::string>*, built_in> target = {};
    std::string usual = {};              // the default, as one would type it
    std::vector<std::string> words = {}; // that a shell offers
    bool may_be_empty = false;
};

struct option_traits {
    /// Other programs hardly have an option of this name, so it is a mistake after COMMAND.
    bool is_distinctive = false;
    bool is_rare = false; // --help shows it last
    /// Follows the default in the help, if giving that value differs from leaving the option out.
    std::string_view if_given = {};
};

namespace traits {
inline constexpr option_traits distinctive{.is_distinctive = true};
inline constexpr option_traits rare{.is_rare = true};
inline constexpr option_traits distinctive_and_rare{.is_distinctive = true, .is_rare = true};
} // namespace traits

/// A row of the table.
struct option {
    std::string names; // "-j,--jobs" or "--shell"
    option_value value;
    std::string_view summary;      // one phrase, without a full stop
    std::string_view details = {}; // whole sentences, which -h leaves out
    option_traits traits = {};

    std::string long_name() const { return names.substr(names.find("--")); }
    /// "" if it has none.
    std::string short_name() const { return names.starts_with("--") ? "" : names.substr(0, 2); }
    bool is_flag() const { return value.name.empty(); }
    bool is_built_in() const { return std::holds_alternative<built_in>(value.target); }
    /// The summary and the default.
    std::string short_help() const;
    /// The summary, the default and the details.
    std::string long_help() const;
};

struct option_group {
    std::string title;
    std::vector<option> options;
};

/// Sets of options, by their names without dashes, of which only one is used. If a source gives
/// several, the first listed counts; it hides the others in weaker sources.
using alternatives = std::vector<std::vector<std::string>>;

/// A row of a table in the help: an example or an exit status, and what it means.
struct help_row {
    std::string_view term;
    std::string_view text;
};

/// What the help and the manual page say besides the options.
struct command_help {
    std::string_view summary = {};
    std::vector<std::string_view> usage = {};       // what follows the name; -h shows the first two
    std::vector<help_row> examples = {};            // -h shows the first three
    std::vector<std::string_view> description = {}; // paragraphs
    std::vector<std::string_view> common_options = {}; // the long names of those that -h shows
    std::vector<help_row> statuses = {};
    std::string_view caution = {}; // whole lines, which -h shows below the options
};

/// The command line of a subcommand.
struct command_table {
    std::string name = {}; // "worker"; "" for `taskwire` itself
    command_help help = {};
    std::vector<option_group> groups = {};
    alternatives only_one = {};
    std::string section = {};  // of the configuration file
    std::string operands = {}; // that may begin with '-', for messages: "a QUEUE or BODY"
    std::vector<std::string> actions = {}; // operands that a shell offers
    /// The second operand begins a command, which has options of its own.
    bool ends_with_command = false;
    /// Options that only the command line sets, because such a setting is meant for another tool.
    std::set<std::string> typed_only = {};
    /// If not null, receives shared_options::has_own_url.
    bool* has_own_url = nullptr;

    /// "taskwire worker"
    std::string command() const { return name.empty() ? "taskwire" : "taskwire " + name; }
    /// True if it reads the section of another subcommand, and knows only some options there.
    bool shares_section() const { return name != section; }
    std::vector<const option*> options() const;
    /// The groups as the help shows them: the rare options are in a last group of their own.
    std::vector<option_group> help_groups() const;
    /// By `--jobs` or `-j`; null if there is none.
    const option* find(std::string_view typed) const;
};

/// TASKWIRE_URL_FILE for --url-file.
std::string environment_name(const option& of);

} // namespace taskwire::tools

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

/// The options that the parser handles itself, by printing a text.
enum class built_in { help, version };

/// The value that an option takes, and the variable that receives it. The functions in
/// <cli/takes.hpp> create these.
/// *Lifetimes*: the variable is borrowed.
struct option_value {
    std::string name = {}; // in the help: "TIME"; "" for a flag
    std::variant<value_parser, bool*, int*, std::vector<std::string>*, built_in> target = {};
    std::string usual = {};              // the default, as one would type it
    std::vector<std::string> words = {}; // the values that shell completion offers
    bool may_be_empty = false;
};

struct option_traits {
    /// Other programs rarely have an option of this name. If it appears after COMMAND, it was
    /// probably meant for taskwire.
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

/// Groups of mutually exclusive options, by their names without dashes. If one source (the
/// environment or --config) sets several options of a group, the first in the group wins. An option
/// from a stronger source hides its whole group in the weaker sources.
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
    std::string section = {};              // of the configuration file
    std::string operands = {};             // named in errors about a leading '-': "a QUEUE or BODY"
    std::vector<std::string> actions = {}; // the operands that shell completion offers
    /// The second operand begins a command, which has options of its own.
    bool ends_with_command = false;
    /// Options that only the command line can set. They are ignored in the environment and in the
    /// configuration file, where they may be meant for another subcommand.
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

#pragma once

#include <common/cli/command_line.hpp>
#include <common/console/terminal.hpp>
#include <common/task_format/format.hpp>

#include <taskwire/client_options.hpp>

#include <chrono>
#include <expected>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools {

/// The value of --reconnect: how long to go on without a connection; absent: for ever.
struct reconnect_choice {
    std::optional<std::chrono::milliseconds> at_most = {};
};
enum class progress_choice { automatic, bar, plain, none };

/// The options that the tools share.
struct shared_options {
    std::vector<std::string> urls;
    std::string url_file;
    std::string cacert;
    std::string cert;
    std::string key;
    bool insecure = false;
    std::optional<std::chrono::seconds> heartbeat;
    std::optional<std::chrono::milliseconds> connect_timeout;
    std::optional<reconnect_choice> reconnect; // absent: each tool has a default
    bool create = false;
    bool must_exist = false;
    queue_type type = queue_type::quorum; // of a queue that we create
    int quiet = 0;
    int verbose = 0;
    color_choice color = color_choice::automatic;
    progress_choice progress = progress_choice::automatic;
    std::string config;
    /// About what may have been meant otherwise; for the console, which prints them first.
    std::vector<std::string> warnings;
    std::vector<std::string> bind; // as typed: see bindings_of()
    /// --url was typed or is in a section of the file, so other subcommands may not find it.
    bool has_own_url = false;
};

/// A queue gets what is published to `exchange` with a routing key that matches `key`.
struct binding {
    std::string exchange;
    std::string key;
};

/// Which of the shared options a tool has, besides those for its connection and its output.
struct shared_choice {
    /// The default of --reconnect; with that option come --create, --must-exist and --bind.
    std::optional<reconnect_choice> reconnect = {};
    bool creates_queue = false; // --create is the default, not --must-exist
    bool has_queue_type = true;
    bool has_bind = false; // also without --reconnect
};

/// Adds their groups behind the tool's own. --quiet is also -q unless the tool has taken that.
void add_shared_options(command_table& to, shared_options& options, const shared_choice& which);

/// Throws usage_error if options contradict each other; call it after parse_command_line.
void check(const shared_options& options);

/// Those of --bind EXCHANGE:KEY. The first colon ends the exchange, unless it follows a backslash.
/// *Errors*: throws usage_error, but not after check().
std::vector<binding> bindings_of(const shared_options& options);

/// The first line of a file whose content must never be shown. *Errors*: throws usage_error.
std::string read_url_file(const std::string& path, const std::string& option);

/// The URL of the broker, or several with commas: the first given of --url, --url-file,
/// $TASKWIRE_URL, $AMQP_URL, else the default. (parse_command_line puts $TASKWIRE_URL into `urls`.)
/// *Errors*: throws usage_error.
std::string choose_url(const shared_options& options);

/// Where to connect, by choose_url() and the other options. Errors name `url_option`.
/// *Errors*: throws usage_error; its text shows URLs without passwords.
connect_options resolve(const shared_options& options, const std::string& connection_name,
                        const std::string& url_option = "--url");

/// Parses `forever`, `no` or a duration. Errors: returns what is wrong.
std::expected<reconnect_choice, std::string> parse_reconnect(const std::string& text);

/// Warnings for the user about these options; mostly none.
std::vector<std::string> warnings_of(const connect_options& to);

} // namespace taskwire::tools

#pragma once

#include <common/cli/shared_options.hpp>

#include <common/input/input_reader.hpp>
#include <common/task_format/format.hpp>

#include <chrono>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::producer {

inline constexpr reconnect_choice reconnect_default{std::chrono::seconds{60}};
/// For the replies of --wait: like the workers, it outlasts any outage.
inline constexpr reconnect_choice wait_reconnect_default{};

enum class input_kind { bodies, files, standard_input };
enum class print_choice { none, id, json };

/// The command line of `taskwire producer`.
struct producer_options {
    shared_options shared;

    std::string queue;                   // "" if `exchange` is set
    std::optional<std::string> exchange; // "" is the default exchange
    std::string routing_key;             // with an exchange only

    input_kind input = input_kind::standard_input;
    std::vector<std::string> bodies;
    std::vector<std::string> files;
    input_options reading;
    /// --create is an argument, and no BODY or `-` is: with a terminal as stdin, the producer
    /// creates the queue and exits.
    bool may_only_create = false;
    id_choice id = id_choice::uuid;

    task_properties properties;
    /// When a task may begin at the earliest: so long after it was read, or at a time. One at most.
    std::optional<std::chrono::milliseconds> delay;
    std::optional<std::chrono::system_clock::time_point> begin_at;

    std::size_t window_count = 1'000;                  // messages unconfirmed
    std::size_t window_bytes = std::size_t{16} << 20U; // bytes of their bodies
    /// Outlasts the two heartbeats after which a silent connection is replaced.
    std::chrono::milliseconds confirm_timeout{90'000};
    std::optional<std::uint64_t> errors_max; // stop after so many; absent: keep going
    std::string rejects;                     // a file; "" = none
    print_choice print = print_choice::none;
    bool is_dry_run = false;

    bool waits = false; // for the results
    bool keeps_order = false;
    std::optional<std::chrono::milliseconds> wait_timeout;
    /// Longer than the broker's default consumer timeout, after which a fetched task comes back.
    std::chrono::milliseconds wait_grace = std::chrono::minutes{35};
    queue_type reply_queue_type = queue_type::classic;
    std::string api_url;
};

inline task_start start_of(const producer_options& options) {
    return {options.delay, options.begin_at};
}

task_defaults defaults_of(const producer_options& options);

/// Parses the arguments, without the program's name, and the environment.
/// Returns the text that --help or --version asks for; nothing if `out` is filled.
/// *Errors*: throws usage_error.
std::optional<std::string> parse_producer_options(const std::vector<std::string>& arguments,
                                                  producer_options& out);

/// Parses `N` or `N,SIZE`. `N` alone leaves `bytes` unchanged. Errors: returns what is wrong.
std::expected<void, std::string> parse_window(const std::string& text, std::size_t& count,
                                              std::size_t& bytes);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::producer

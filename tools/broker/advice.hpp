#pragma once

#include <cli/exit_code.hpp>
#include <cli/shell_word.hpp>

#include <taskwire/connect_options.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/publish_outcome.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools {

/// What the user tried to do, for the texts of errors.
struct advice_context {
    std::string tool;  // taskwire-producer
    std::string hosts; // mq1:5672, several with commas
    std::string user;
    std::string vhost;
    std::string queue; // "" if there is none
};

advice_context make_advice_context(std::string tool, const connect_options& to, std::string queue);

/// An error in two lines, the problem and its remedy, and the tool's exit code.
struct advice {
    std::string problem;
    std::string remedy; // "" if we know none
    exit_code code = exit_code::unavailable;
};

/// `text` is the broker's text (close_reason::text), or ours; "" if there are none.
advice advise(std::error_code code, std::string_view text, const advice_context& context);
advice advise(const error& fault, const advice_context& context);
advice advise(const close_reason& why, const advice_context& context);

/// The size of a message that the broker refused as too large; nothing if `text` tells of none.
std::optional<std::uint64_t> refused_size(std::string_view text);

/// True if the broker refused a channel because the user, the node or the connection has too many.
bool is_channel_limit(const error& fault);

/// True if the message itself was refused, so that another try would end the same way.
bool is_message_refused(const publish_outcome& outcome);

/// `broker paused publishers: low on memory; waiting`, or that publishing goes on.
std::string describe_blocked(bool blocked, std::string_view reason);

} // namespace taskwire::tools

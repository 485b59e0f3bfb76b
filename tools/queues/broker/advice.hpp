#pragma once

#include <common/cli/exit_code.hpp>
#include <common/cli/shell_word.hpp>

#include <taskwire/connect_options.hpp>
#include <taskwire/failure.hpp>

#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools {

/// What the user tried to do, for the texts of errors.
struct advice_context {
    std::string tool;  // taskwire producer
    std::string hosts; // mq1:5672, several with commas
    std::string user;
    std::string vhost;
    std::string queue; // "" if there is none
    /// True in a task's command that uses the default broker, because it got no URL.
    bool lacks_workers_url = false;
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
/// These name only the host that has failed, if the error tells which.
advice advise(const error& fault, const advice_context& context);
advice advise(const close_reason& why, const advice_context& context);
advice missing_queue(const std::string& queue);

/// Reports a work queue that a worker has created. A declaration without its arguments fails.
std::string describe_new_queue(const std::string& queue, const std::string& failed_queue);

/// `broker paused publishers: low on memory; waiting`, or that publishing goes on.
std::string describe_blocked(bool blocked, std::string_view reason);

} // namespace taskwire::tools

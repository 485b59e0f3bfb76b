#pragma once

#include <common/cli/selection_options.hpp>
#include <queues/admin/session.hpp>

#include <optional>
#include <string>

namespace taskwire::tools::admin {

struct cancel_options {
    shared_options shared;
    stats::reader_options reader = {.retries = {}, .tries_round_delays = true};
    selection_options selected;
    task_selection selection;
    std::string queue;
    bool must_ask = false;
    bool is_dry_run = false;
    bool is_confirmed = false;
    bool copies = false;
    bool is_unchecked = false;
};

/// Prints the help and returns nothing if the arguments ask for help. *Errors*: throws usage_error.
std::optional<cancel_options> parse_cancel_options(const invocation& call);

} // namespace taskwire::tools::admin

#pragma once

#include <common/cli/selection_options.hpp>
#include <queues/admin/session.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::admin {

struct move_options {
    shared_options shared;
    shared_options target; // only the URL of the target's broker is used
    stats::reader_options reader = {.retries = {}, .tries_round_delays = true};
    std::optional<std::uint64_t> count;
    selection_options selected;
    task_selection selection;
    std::string from;
    std::string to;
    bool is_unchecked = false;
    bool takes_retries = false;

    bool is_search() const { return takes_retries || !selection.is_everything(); }
    bool has_target_broker() const { return !target.urls.empty() || !target.url_file.empty(); }
};

/// Prints the help and returns nothing if the arguments ask for help. *Errors*: throws usage_error.
std::optional<move_options> parse_move_options(const invocation& call);

} // namespace taskwire::tools::admin

#pragma once

#include <string_view>

namespace taskwire::tools {

/// What to do in `subcommand` instead of an option of xargs, GNU parallel or amqp-tools, such as
/// `-P` or `--retries`; "" for other options.
std::string_view advise_on_foreign_option(std::string_view subcommand, std::string_view name);

} // namespace taskwire::tools

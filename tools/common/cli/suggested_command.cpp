#include <common/cli/suggested_command.hpp>

#include <common/cli/shared_options.hpp>
#include <common/cli/shell_word.hpp>

#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

std::string repeated_options;
bool asks_for_url = false;

} // namespace

void remember_connection_options(const shared_options& options) {
    // A pipe, as in `--url-file <(…)`, cannot be read again.
    const bool is_url_piped = options.url_file.starts_with("/dev/fd/") ||
                              options.url_file.starts_with("/proc/self/") ||
                              options.url_file == "/dev/stdin";
    asks_for_url = options.has_own_url || is_url_piped;
    repeated_options = options.insecure ? " --insecure" : "";
    for (const auto& [name, path] : {std::pair{"--config", options.config},
                                     {"--url-file", is_url_piped ? "" : options.url_file},
                                     {"--cacert", options.cacert},
                                     {"--cert", options.cert},
                                     {"--key", options.key}})
        if (!path.empty())
            repeated_options += std::format(" {} {}", name, shell_word(path));
}

std::string command_without_url(std::string_view subcommand, std::string_view arguments) {
    return std::format("taskwire {}{} {}", subcommand, repeated_options, arguments);
}

std::string suggested_command(std::string_view subcommand, std::string_view arguments) {
    return command_without_url(subcommand, arguments) + (asks_for_url ? "  # add your --url" : "");
}

} // namespace taskwire::tools

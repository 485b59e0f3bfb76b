#include <common/process/shell.hpp>

#include <common/process/child.hpp>
#include <common/process/environment.hpp>

#include <asio/io_context.hpp>

#include <unistd.h>

#include <algorithm>
#include <utility>

namespace taskwire::tools {

namespace {

/// Runs the shell with an empty command. A failure for lack of resources does not make the shell
/// unusable. $BASH_ENV is cleared, because an error in that file says nothing about the shell
/// either.
bool is_unusable_shell(std::vector<std::string> argv) {
    argv.emplace_back();
    asio::io_context context(1);
    child_result result;
    const child probe = child::start(
        context.get_executor(),
        {.argv = std::move(argv), .environment = child_environment(environ, {"BASH_ENV="})},
        [&result](const child_result& end) { result = end; });
    context.run();
    return result.how == ending::could_not_execute ? is_program_missing(result.error)
                                                   : result.exit_code != 0;
}

} // namespace

std::vector<std::vector<std::string>> shell_candidates(bool stops_at_failure) {
    std::vector<std::vector<std::string>> candidates;
    // Without --norc, bash reads ~/.bashrc under sshd.
    for (const char* const bash : {"/bin/bash", "bash"})
        candidates.push_back({bash, "--norc", "-O", "inherit_errexit"});
    candidates.push_back({"/bin/sh"});
    for (std::vector<std::string>& argv : candidates) {
        if (stops_at_failure)
            argv.insert(argv.end(), {"-e", "-o", "pipefail"});
        argv.emplace_back("-c");
    }
    return candidates;
}

std::vector<std::string> choose_shell(const std::vector<std::vector<std::string>>& candidates) {
    const auto shell = std::ranges::find_if_not(candidates, is_unusable_shell);
    return shell == candidates.end() ? std::vector<std::string>{} : *shell;
}

} // namespace taskwire::tools

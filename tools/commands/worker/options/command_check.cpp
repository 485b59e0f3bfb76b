#include <commands/worker/options/command_check.hpp>

#include <common/process/child.hpp>
#include <common/process/command.hpp>
#include <common/process/interpreter.hpp>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>

namespace taskwire::tools::worker {

namespace {

/// The errno that exec would give for the file itself, or 0.
int exec_error_of(const std::string& path) {
    struct stat file{};
    if (::stat(path.c_str(), &file) != 0)
        return is_program_missing(errno) ? errno : 0;
    // Only EACCES counts. Other errors say nothing about the file, because old container runtimes
    // forbid faccessat().
    const bool is_denied =
        ::faccessat(AT_FDCWD, path.c_str(), X_OK, AT_EACCESS) != 0 && errno == EACCES;
    return is_denied || !S_ISREG(file.st_mode) ? EACCES : 0;
}

/// Predicts the error of exec for a file and, if it is a script, for its interpreter. A binary's
/// dynamic loader is not checked, because an emulator may find the loader under another path.
child_result predict_exec(const std::string& path) {
    if (const int error = exec_error_of(path); error != 0)
        return {.error = error};
    const bool is_script = std::ifstream(path).get() == '#';
    const std::string interpreter = is_script ? interpreter_of(path) : "";
    if (interpreter.empty())
        return {};
    return {.error = exec_error_of(interpreter), .interpreter = interpreter};
}

} // namespace

std::string check_executable(const std::vector<std::string>& command,
                             const std::vector<std::string>& environment) {
    child_result failure{.error = ENOENT};
    for (const std::string& path : paths_of(command, environment)) {
        const child_result next = predict_exec(path);
        if (next.error == 0)
            return {};
        const bool has_found_file = failure.error == EACCES || !failure.interpreter.empty();
        if (!has_found_file)
            failure = next;
    }
    return explain_exec(failure);
}

} // namespace taskwire::tools::worker

#include <cli/console.hpp>

#include <unistd.h>

#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>

namespace taskwire::tools {

namespace {

bool wants_line(const shared_options& options, const terminal& screen) {
    return options.progress == progress_choice::bar ||
           (options.progress == progress_choice::automatic && screen.can_redraw &&
            options.quiet == 0);
}

/// Asio looks up names on a thread. If the system has no thread left, we must learn it now: later
/// it is an error that nobody can catch.
void check_threads() {
    try {
        std::thread([] {}).join();
    } catch (const std::system_error& fault) {
        throw std::runtime_error("cannot start a thread: " + fault.code().message());
    }
}

} // namespace

console::console(const char* tool, const shared_options& options, const connect_options& to,
                 reporter::formatter format)
    : io(1),
      screen(examine_terminal(STDERR_FILENO, options.color)),
      line(STDERR_FILENO, format == nullptr && wants_line(options, screen)),
      says(tool, line, options.quiet > 0 ? -1 : options.verbose, screen.color, format) {
    check_threads();
    line.attach(io.get_executor());
    for (const std::string& each : options.warnings)
        says.warning(each);
    for (const std::string& each : warnings_of(to))
        says.warning(each);
}

} // namespace taskwire::tools

#include <common/cli/console.hpp>

#include <common/cli/suggested_command.hpp>

#include <pthread.h>
#include <unistd.h>

#include <stdexcept>
#include <string>
#include <system_error>

namespace taskwire::tools {

namespace {

bool wants_line(const shared_options& options, const terminal& screen) {
    return options.progress == progress_choice::bar ||
           (options.progress == progress_choice::automatic && screen.can_redraw &&
            options.quiet == 0);
}

/// Asio looks up names on a thread; a system that has none left is told apart here from a broker
/// that is away. A std::thread would cost every start a heap of its own.
void check_threads() {
    pthread_t probe{};
    if (const int fault =
            ::pthread_create(&probe, nullptr, [](void* none) { return none; }, nullptr))
        throw std::runtime_error("cannot start a thread: " +
                                 std::generic_category().message(fault));
    ::pthread_detach(probe);
}

} // namespace

console::console(const std::string& tool, const shared_options& options, const connect_options& to,
                 reporter::formatter format)
    : io(1),
      screen(examine_terminal(STDERR_FILENO, options.color)),
      line(STDERR_FILENO, format == nullptr && wants_line(options, screen)),
      says(tool, line, options.quiet > 0 ? -1 : options.verbose, screen.color, format) {
    remember_connection_options(options);
    check_threads();
    line.attach(io.get_executor());
    for (const std::string& each : options.warnings)
        says.warning(each);
    for (const std::string& each : warnings_of(to))
        says.warning(each);
}

} // namespace taskwire::tools

#include <common/cli/program.hpp>

#include <common/cli/exit_code.hpp>
#include <common/cli/hide_urls.hpp>
#include <common/cli/shell_word.hpp>
#include <common/cli/usage_error.hpp>
#include <common/console/password_mask.hpp>
#include <common/console/reporter.hpp>
#include <common/encoding/text.hpp>
#include <common/io/descriptor.hpp>
#include <common/task_format/format.hpp>

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <exception>
#include <format>
#include <new>
#include <system_error>

namespace taskwire::tools {

namespace {

constexpr std::size_t command_size_max = 100;

/// True if the argument can be shown in a suggested command: it needs no quotes, and cannot be a
/// URL or contain a password.
bool is_plain(const std::string& argument) {
    return shell_word(argument) == argument && argument.find_first_of(":@") == std::string::npos;
}

/// Returns the corrected command for the user to paste, or else a reference to --help.
std::string remedy_for(const invocation& call, const correction& meant) {
    std::vector<std::string> arguments = call.arguments;
    const auto wrong = std::find(arguments.begin(), arguments.end(), meant.wrong);
    if (std::ranges::count(arguments, meant.wrong) == 1 && !meant.right.empty()) {
        arguments.insert(arguments.erase(wrong), meant.right.begin(), meant.right.end());
        const std::string command = std::format("{} {}", call.command, joined(arguments, " "));
        if (command.size() <= command_size_max &&
            std::all_of(arguments.begin(), arguments.end(), is_plain))
            return command;
    }
    return std::format("see '{} --help'", call.command);
}

void remember_own_passwords(const invocation& call) {
    std::ranges::for_each(call.arguments, remember_passwords);
    for (const char* const* each = environ; *each != nullptr; ++each)
        if (const std::string_view variable = *each;
            variable.starts_with("TASKWIRE_") || variable.starts_with("AMQP_URL="))
            remember_passwords(variable);
}

} // namespace

int run_program(const std::string& command, std::span<char*> arguments, entry_point run,
                const command_table& table) {
    open_standard_descriptors();
    std::signal(SIGPIPE, SIG_IGN);
    std::signal(SIGXFSZ, SIG_IGN); // a write beyond `ulimit -f` then fails like one to a full disk
    redrawn_line no_line(STDERR_FILENO, false);
    reporter says(command, no_line, 0, false);
    const invocation call{command, {arguments.begin(), arguments.end()}};
    try {
        hide_urls(arguments, table);
        remember_own_passwords(call);
        const int exit_status = run(call);
        if ((std::fflush(stdout) != 0 || std::ferror(stdout) != 0) && errno != EPIPE &&
            exit_status == 0)
            throw std::runtime_error("cannot write to stdout");
        return exit_status;
    } catch (const usage_error& fault) {
        const bool is_usage = fault.code() == exit_code::usage;
        says.error(fault.what(), is_usage ? remedy_for(call, fault.meant()) : "");
        return to_int(fault.code());
    } catch (const queue_name_error& fault) {
        says.error(fault.what(), remedy_for(call, {}));
        return to_int(exit_code::usage);
    } catch (const std::bad_alloc&) {
        says.error("out of memory");
        return to_int(exit_code::temporary);
    } catch (const std::exception& fault) {
        says.error(fault.what());
        return to_int(exit_code::temporary);
    }
}

} // namespace taskwire::tools

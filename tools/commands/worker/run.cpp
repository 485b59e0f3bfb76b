#include <commands/worker/run.hpp>

#include <commands/worker/dry_run.hpp>
#include <commands/worker/options/command_check.hpp>
#include <commands/worker/options/options.hpp>
#include <commands/worker/report/event_json.hpp>
#include <commands/worker/worker.hpp>
#include <common/cli/console.hpp>
#include <common/cli/shell_word.hpp>
#include <common/cli/usage_error.hpp>
#include <common/io/descriptor.hpp>
#include <common/process/command.hpp>
#include <common/process/descendants.hpp>
#include <common/process/environment.hpp>
#include <common/process/file_limit.hpp>
#include <common/process/interpreter.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <format>
#include <memory>

namespace taskwire::tools::worker {

namespace {

std::string remedy_for_file(const std::string& path) {
    if (interpreter_of(path).ends_with('\r'))
        return R"(the script has CRLF line ends; to convert them: sed -i 's/\r$//' )" +
               shell_operands({path});
    if (::access(path.c_str(), X_OK) != 0)
        return "make the file executable: chmod +x " + shell_operands({path});
    return "check the file's #! line";
}

std::string remedy_for_command(const worker_options& options) {
    const std::string& program = options.command.front();
    std::error_code missing;
    for (const std::string& path : paths_of(options.command, child_environment(environ, {})))
        if (std::filesystem::is_regular_file(path, missing))
            return remedy_for_file(path);
    if (std::filesystem::is_regular_file(program, missing))
        return "a COMMAND without a slash is looked up in $PATH; for the file in this directory, "
               "write " +
               shell_word("./" + program);
    if (program.contains('{'))
        return "placeholders are replaced only in the arguments of COMMAND";
    if (program.contains(' '))
        return "to run a command line, put --shell before it";
    return std::format("it was taken as the COMMAND for queue '{}'; check both arguments",
                       options.queues.front().name);
}

/// Prints an error if the command cannot be executed. This is checked before the worker connects,
/// so that a mistyped command line creates no queues.
bool can_execute_command(const worker_options& options, reporter& log) {
    const std::string reason = check_executable(options.command, child_environment(environ, {}));
    if (!reason.empty()) {
        log.error(std::format("'{}': cannot execute: {}", options.command.front(), reason),
                  remedy_for_command(options));
    }
    return reason.empty();
}

/// Raises the limit on open files, and warns if the limit stays too low. A running command needs
/// four descriptors: two output pipes, a pidfd, and the pipe that reports a failed exec. A
/// long-lived child or a batch needs a fifth for its stdin.
void provide_open_files(const worker_options& options, reporter& log) {
    constexpr std::uint64_t own_count = 32;    // the worker's own, and a starting command's
    constexpr std::uint64_t spare_count = 256; // for health checks, and background processes' pipes
    const std::uint64_t needed =
        own_count + options.jobs * (options.stays_open || options.batch_size ? 5 : 4);
    const std::uint64_t limit = raise_file_limit(needed + spare_count);
    if (limit < needed) {
        log.important_warning(std::format(
            "--jobs {} needs up to {} open files, but the limit is {}; lower --jobs, or raise the "
            "hard limit (ulimit -Hn, or LimitNOFILE= under systemd)",
            options.jobs, needed, limit));
    }
}

/// Refuses `worker QUEUE COMMAND <FILE`, which looks as if COMMAND read FILE, although no command
/// gets the worker's stdin. A file that is already partly read is tolerated, because it belongs to
/// the caller, such as a `while read` loop.
void refuse_file_on_stdin(const shared_options& options) {
    struct stat input{};
    const bool is_for_option = std::ranges::contains(
        std::array{options.config, options.url_file, options.cacert, options.cert, options.key},
        "/dev/stdin");
    if (!is_for_option && ::fstat(STDIN_FILENO, &input) == 0 && S_ISREG(input.st_mode) &&
        input.st_size > 0 && ::lseek(STDIN_FILENO, 0, SEEK_CUR) == 0)
        throw usage_error("redirect the file inside the command, as in --shell 'job {} <FILE': no "
                          "command gets the worker's own stdin. If it is not needed, add "
                          "</dev/null");
}

} // namespace

int run(const invocation& call) {
    worker_options options;
    if (const auto text = parse_worker_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    if (options.runner() == runner_kind::print && was_closed(STDOUT_FILENO))
        throw usage_error("stdout is closed; --to-stdout would lose the bodies");
    if (options.runs_commands())
        refuse_file_on_stdin(options.shared);
    if (options.is_dry_run) {
        admin::session session(call, options.shared);
        return can_execute_command(options, session.log()) ? dry_run(options, session)
                                                           : to_int(exit_code::configuration);
    }
    const connect_options to = resolve(options.shared, call.command);
    console out(call.command, options.shared, to, options.logs_json ? message_json : nullptr);
    if (options.runs_commands() && !can_execute_command(options, out.says))
        return to_int(exit_code::configuration);
    if (options.runs_commands())
        provide_open_files(options, out.says);
    worker work(out.io, options, to, out.says,
                std::make_shared<descendants>(out.io.get_executor()));
    return work.run();
}

} // namespace taskwire::tools::worker

#include <commands/producer/run.hpp>

#include <commands/producer/dry_run.hpp>
#include <commands/producer/options.hpp>
#include <commands/producer/producer.hpp>
#include <common/cli/console.hpp>
#include <common/cli/help.hpp>
#include <common/cli/usage_error.hpp>
#include <common/io/descriptor.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <format>

namespace taskwire::tools::producer {

namespace {

/// Refuses a closed stdin or stdout that the run needs. Otherwise the run would read no tasks, or
/// lose its output, and still look successful.
void check_standard_descriptors(const producer_options& options) {
    if (options.input == input_kind::standard_input && was_closed(STDIN_FILENO))
        throw usage_error("stdin is closed; give a BODY or --file, or pipe tasks to stdin");
    if (options.print != print_choice::none && was_closed(STDOUT_FILENO))
        throw usage_error("stdout is closed; the lines of --print would be lost");
    if (options.waits && was_closed(STDOUT_FILENO))
        throw usage_error("stdout is closed; the results of --wait would be lost");
}

/// Checks all files before anything is published, so that a mistyped name does not leave the run
/// half done.
void check_files(const producer_options& options) {
    for (const std::string& path : options.files)
        if (::access(path.c_str(), R_OK) != 0)
            throw usage_error(
                std::format("cannot read {}: {}", path,
                            std::error_code(errno, std::generic_category()).message()),
                exit_code::no_input);
}

/// True if the only BODY is a `-` after `--`, while stdin seems to have input. The `-` is then
/// published as a body, although the user may have meant stdin.
bool leaves_stdin_unread(const producer_options& options) {
    struct stat status{};
    return options.bodies == std::vector<std::string>{"-"} && ::fstat(STDIN_FILENO, &status) == 0 &&
           (status.st_size > 0 || S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode));
}

int show_short_help() {
    std::fputs(render_short_help(manual_table()).c_str(), stderr);
    return to_int(exit_code::usage);
}

} // namespace

int run(const invocation& call) {
    if (call.arguments.empty())
        return show_short_help();
    producer_options options;
    if (const auto text = parse_producer_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    const bool is_terminal =
        options.input == input_kind::standard_input && ::isatty(STDIN_FILENO) == 1;
    if (is_terminal && options.reading.is_structured())
        throw usage_error("no tasks to publish: redirect a file to stdin with < FILE");
    if (is_terminal && !options.may_only_create)
        throw usage_error(std::format("no tasks to publish: give a BODY{}, or pipe tasks to stdin",
                                      options.is_dry_run ? " after QUEUE" : ""));
    if (is_terminal) {
        options.input = input_kind::bodies; // with no bodies, so the run only creates the queue
        options.rejects.clear();            // a run without tasks would empty that file
    }
    check_standard_descriptors(options);
    const connect_options to =
        options.is_dry_run ? connect_options{} : resolve(options.shared, call.command);
    check_files(options);
    console out(call.command, options.shared, to);
    if (is_terminal)
        out.says.info("stdin is a terminal, so no tasks are read");
    if (leaves_stdin_unread(options))
        out.says.important_warning("stdin is not read, because '-' after '--' is a BODY; leave out "
                                   "the '-' to publish the lines of stdin");
    if (options.is_dry_run) {
        out.line.detach(); // a dry run writes without an event loop
        return dry_run(options, out.says);
    }
    return producer(out.io, options, to, out.says).run();
}

} // namespace taskwire::tools::producer

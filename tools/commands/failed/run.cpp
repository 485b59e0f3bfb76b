#include <commands/failed/run.hpp>

#include <commands/failed/inspection.hpp>
#include <commands/failed/listing.hpp>
#include <commands/failed/options.hpp>
#include <common/io/descriptor.hpp>

#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <format>
#include <system_error>

namespace taskwire::tools::failed {

namespace {

/// Prints the result. This happens only after the tasks are back in their queue, because the reader
/// of a pipe may be slow. Returns false if that reader has gone away.
bool print(const inspection_result& result, const failed_options& options) {
    const auto write = [](const std::string& text) {
        if (!write_all(STDOUT_FILENO, text) && errno != EPIPE)
            throw std::system_error(errno, std::generic_category(), "stdout");
        return errno != EPIPE;
    };
    errno = 0;
    if (!result.shown.empty())
        return write(result.shown);
    if (!options.json) {
        const terminal screen = examine_terminal(STDOUT_FILENO, options.shared.color);
        const std::size_t width_max = screen.is_tty ? screen.width : 0;
        if (options.shows_summary && !result.listed.empty() &&
            !write(result.errors.render(width_max) + "\n"))
            return false;
        return result.listed.empty() ||
               render_table(result.listed, width_max, write, result.short_ids.size());
    }
    for (const failed_task& each : result.listed)
        if (!write(render_line(to_json(each))))
            return false;
    return true;
}

void explain(const inspection_result& result, const failed_options& options, reporter& say) {
    const std::string searched = std::format("task in '{}'", options.failed_queue);
    report_missing_ids(say, searched, result.missing, options.has_filters());
    if (result.has_found_none() && result.missing.empty() &&
        (options.has_filters() || options.names_tasks()))
        report_no_match(say, searched, options.tasks);
    for (const std::string& each : result.ambiguous) {
        say.error(std::format("several tasks have ids that start or end with {}", each),
                  "give more of the id; ls --json shows full ids");
    }
    for (const std::string& each : render_hints(result, options))
        say.info(each);
    if (result.ended_by != 0) {
        say.warning(std::format("interrupted; the tasks that were not checked stay in '{}'",
                                options.failed_queue));
    }
    if (result.is_partial())
        say.warning("another reader is holding some tasks of this queue, so they were not seen; "
                    "try again later");
}

} // namespace

int run(const invocation& call) {
    failed_options options;
    if (const auto text = parse_failed_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    if (options.needs_confirmation() && ::isatty(STDIN_FILENO) == 0)
        throw usage_error("rm all needs --yes when stdin is not a terminal");
    admin::session session(call, options.shared);
    const inspection_result result = inspection(session, options).run();
    if (!print(result, options))
        return exit_by_signal(SIGPIPE);
    explain(result, options, session.log());
    if (options.what != action::show && (!result.problem || result.done + result.not_done > 0))
        session.log().plain(render_summary(result, options));
    return exit_status_of(result);
}

} // namespace taskwire::tools::failed

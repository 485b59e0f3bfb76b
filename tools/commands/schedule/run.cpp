#include <commands/schedule/run.hpp>

#include <commands/schedule/driver.hpp>
#include <commands/schedule/status.hpp>
#include <common/cli/console.hpp>
#include <common/cli/log_record.hpp>

#include <taskwire/printable.hpp>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <set>

namespace taskwire::tools::schedule {

namespace {

/// Prints the runs of all entries in the order of their times, and returns the exit status.
int print_next_runs(const schedule_options& options, std::uint64_t count) {
    constexpr instant calendar_end = std::chrono::sys_days{std::chrono::year{10'000} / 1 / 1};
    const instant start = options.from.value_or(current_time());
    std::set<std::pair<instant, const entry*>> upcoming;
    for (const entry& each : options.table.entries)
        upcoming.emplace(each.when.next(start), &each);
    for (; count > 0 && !upcoming.empty() && upcoming.begin()->first < calendar_end; --count) {
        const auto [time, source] = *upcoming.begin();
        std::string line = format_utc(time) + "  " + source->when.local.format(time);
        const std::string name = source->name.empty() ? "" : source->name + ":";
        for (const std::string& column : {name, source->queue, source->body})
            line += column.empty() ? "" : "  " + printable(column);
        if (std::puts(line.c_str()) == EOF)
            break;
        upcoming.erase(upcoming.begin());
        upcoming.emplace(source->when.next(time), source);
    }
    if (std::ferror(stdout) == 0 && std::fflush(stdout) == 0)
        return to_int(exit_code::ok);
    if (errno != EPIPE)
        throw std::system_error(errno, std::generic_category(), "stdout");
    return exit_by_signal(SIGPIPE);
}

} // namespace

int run(const invocation& call) {
    schedule_options options;
    if (const auto text = parse_schedule_options(call.arguments, options)) {
        std::fputs(text->c_str(), stdout);
        return to_int(exit_code::ok);
    }
    const connect_options broker =
        options.next_count ? connect_options{} : resolve(options.shared, call.command);
    const reporter::formatter log_format = options.logs_json ? message_json : nullptr;
    if (options.shows_status) {
        admin::session session(call, options.shared, broker, log_format);
        return print_status(session, options);
    }
    console out(call.command, options.shared, broker, log_format);
    if (options.next_count)
        return print_next_runs(options, *options.next_count);
    return driver(out.io, options, broker, out.says).run();
}

} // namespace taskwire::tools::schedule

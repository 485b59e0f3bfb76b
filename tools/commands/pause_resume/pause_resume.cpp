#include <commands/pause_resume/pause_resume.hpp>

#include <queues/admin/session.hpp>
#include <queues/broker/pause_marker.hpp>
#include <queues/stats/status_text.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::admin {

namespace {

struct pause_options {
    shared_options shared;
    stats::reader_options reader = {.retries = {},
                                    .after_roll_call = [](stats::queue_status&) { return false; }};
};

command_help pause_help() {
    return {.summary = "pause queues, so that workers start no new tasks",
            .usage = {"[OPTIONS] QUEUE..."},
            .examples = {{"taskwire pause mails", "running tasks still finish"},
                         {"taskwire status mails", "see whether they have finished"},
                         {"taskwire resume mails", "end the pause"}},
            .description = {"The pause is stored on the broker, so it also applies to workers that "
                            "start later, and survives a broker restart. Producers can still "
                            "publish. Other clients ignore a pause, and this "
                            "command warns if there are any.",
                            "The broker's policies keep applying. message-ttl still expires tasks, "
                            "and expires can delete a paused queue, because it has no consumers."},
            .common_options = {"--within", "--url"},
            .statuses = with_usual_statuses(
                {{"0", "The queues are paused."},
                 {"75", "The broker did not answer, so the outcome is unknown."}})};
}

command_help resume_help() {
    return {.summary = "end the pause of queues",
            .usage = {"[OPTIONS] QUEUE..."},
            .examples = {{"taskwire resume mails", "workers start tasks again"},
                         {"taskwire resume mails thumbs", "several queues"},
                         {"taskwire status mails", "see whether a queue is paused"}},
            .description = {"Resuming a queue that is not paused does nothing."},
            .common_options = {"--within", "--url"},
            .statuses = with_usual_statuses(
                {{"0", "The queues are not paused any more."},
                 {"75", "The broker did not answer, so the outcome is unknown."}})};
}

command_table table_of(pause_options& out, bool pauses) {
    std::vector<option> options = with_reader_options({}, out.reader);
    std::erase_if(options, [](const option& each) { return each.names != "--within"; });
    return make_table(pauses ? "pause" : "resume", pauses ? pause_help() : resume_help(),
                      std::move(options), out.shared);
}

void report_change(reporter& log, const stats::queue_status& after, bool pauses) {
    using stats::count_of;
    const auto informed = static_cast<std::uint64_t>(
        std::ranges::count(after.workers, pauses, &worker_report::is_paused));
    const std::uint64_t running = after.sum(&worker_report::running);
    log.plain(std::format("'{}' is {}; {} confirmed that{}", after.queue,
                          pauses ? "paused" : "active", count_of(informed, "worker"),
                          pauses && running > 0 ? std::format("; {} still running", running) : ""));
    for (const std::string& each : after.notes)
        log.warning(each);
    for (const worker_report& each : after.workers)
        if (each.is_paused != pauses)
            log.warning(std::format("worker {}:{} could not read the new state; its log with -v "
                                    "says why",
                                    each.host, each.pid));
    if (const std::uint64_t silent = after.silent_workers.value_or(0); silent > 0)
        log.warning(std::format("{} did not answer in time. That happens during a broker alarm; "
                                "workers then follow within a minute",
                                count_of(silent, "worker")));
    if (const std::uint64_t others = after.other_consumers().value_or(0); pauses && others > 0)
        log.warning(
            std::format("{} of '{}' did not answer. Other clients ignore "
                        "the pause; workers without the roll call pause within 5s, unless "
                        "--pause-check says otherwise. The consumers of a dead node count too",
                        count_of(others, "consumer"), after.queue));
}

/// Notifies the workers by deleting their roll-call queue: they read the pause marker when they
/// declare that queue again. Used when a roll call is impossible or may miss workers, such as at a
/// connection limit or after a node has crashed.
asio::awaitable<void> announce_without_roll_call(reporter& log, control_channel& control,
                                                 const stats::queue_status& sample) {
    const std::string& queue = sample.queue;
    const bool is_silent = sample.coverage == stats::roll_call_coverage::unknown;
    const std::string address = is_silent ? roll_call_queue_of(queue) : sample.roll_call_queue;
    const spec::queue::delete_ request{.queue = address};
    try {
        co_await control.request(request);
    } catch (const error& fault) {
        log.warning(
            std::format("cannot notify the workers of '{}', so they follow within a minute: {}",
                        queue, fault.what()));
    }
}

/// Pauses or resumes the queues, and then reads their status again. That read also notifies the
/// workers, because its roll call tells them whether the queue is paused.
asio::awaitable<int> change_pause(session& session, stats::status_reader& reader,
                                  std::vector<std::string> names, bool pauses) {
    const std::vector<stats::queue_status> before = co_await reader.read(names);
    const bool is_typo = std::ranges::any_of(before, [](const stats::queue_status& each) {
        return each.state == stats::queue_state::missing && each.is_paused != true;
    });
    if (is_typo) {
        const int exit_status = session.report_problems(before);
        session.log().plain("no queue was changed", true);
        co_return exit_status;
    }
    session.start_change(std::format(
        "the {} may still take effect; run the command again, or check with taskwire status",
        pauses ? "pause" : "resume"));
    for (const std::string& each : names)
        co_await write_pause(reader.connection(), each, pauses);
    reader.refresh();
    const std::vector<stats::queue_status> after = co_await reader.read(names);
    for (const stats::queue_status& each : after) {
        report_change(session.log(), each, pauses);
        if (!each.silent_workers)
            co_await announce_without_roll_call(session.log(), reader.connection(), each);
    }
    co_return to_int(exit_code::ok);
}

int run_change(const invocation& call, bool pauses) {
    pause_options options;
    const auto queues = parse_queues(call, table_of(options, pauses), options.shared, 1, true);
    if (!queues)
        return to_int(exit_code::ok);
    session session(call, options.shared);
    stats::status_reader reader(session.pool(), options.reader);
    return session.run(change_pause(session, reader, *queues, pauses));
}

} // namespace

int run_pause(const invocation& call) {
    return run_change(call, true);
}

int run_resume(const invocation& call) {
    return run_change(call, false);
}

command_table pause_table() {
    static pause_options options;
    return table_of(options, true);
}

command_table resume_table() {
    static pause_options options;
    return table_of(options, false);
}

} // namespace taskwire::tools::admin

#include <commands/purge/purge.hpp>

#include <common/cli/failed_queue_option.hpp>
#include <common/cli/shell_word.hpp>
#include <common/cli/takes.hpp>
#include <common/encoding/text.hpp>
#include <queues/admin/session.hpp>
#include <queues/stats/status_text.hpp>

#include <format>
#include <span>

#include <unistd.h>

namespace taskwire::tools::admin {

namespace {

struct purge_options {
    shared_options shared;
    stats::reader_options reader;
    bool takes_ready = false;
    bool takes_waiting = false;
    bool takes_failed = false;
    bool takes_all = false;
    bool is_confirmed = false;
};

command_table table_of(purge_options& out) {
    command_help help{
        .summary = "delete the tasks of a queue",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire purge mails", "the ready tasks; asks first"},
                     {"taskwire purge --waiting mails", "only retries and delayed tasks"},
                     {"taskwire purge --all -y mails", "all kinds of task; does not ask"}},
        .description = {"Tasks that workers hold are not deleted, and can still be retried. To "
                        "delete those too, pause the queue and wait until none is running."},
        .common_options = {"--ready", "--waiting", "--failed", "--all", "--yes", "--url"},
        .statuses =
            with_usual_statuses({{"0", "The tasks were deleted."},
                                 {"1", "You did not confirm, and nothing was deleted."},
                                 {"75", "The broker did not answer, so the outcome is unknown."}})};
    command_table table = make_table(
        "purge", std::move(help),
        with_reader_options(
            {{"--ready", takes::nothing(out.takes_ready), "Delete the ready tasks (the default)"},
             {"--waiting", takes::nothing(out.takes_waiting), "Delete retries and delayed tasks"},
             {"--failed", takes::nothing(out.takes_failed), "Delete all tasks in the failed queue",
              "If other queues share it, use `taskwire failed QUEUE rm all` instead."},
             {"--all", takes::nothing(out.takes_all), "The same as --ready --waiting --failed"},
             {"-y,--yes", takes::nothing(out.is_confirmed), "Do not ask for confirmation"}},
            out.reader),
        out.shared);
    management::add_api_option(table, out.reader.api_url);
    return table;
}

/// Returns text such as "3 ready, 2 waiting and 0 failed", with only the kinds that `options`
/// select.
std::string spell_selection(const purge_options& options, stats::count ready, stats::count waiting,
                            stats::count failed) {
    std::vector<std::string> parts;
    if (options.takes_ready)
        parts.push_back(stats::spell_count(ready) + " ready");
    if (options.takes_waiting)
        parts.push_back(stats::spell_count(waiting) + " waiting");
    if (options.takes_failed)
        parts.push_back(stats::spell_count(failed) + " failed");
    return std::format("{}{}{}", joined(std::span{parts}.first(parts.size() - 1), ", "),
                       parts.size() > 1 ? " and " : "", parts.back());
}

asio::awaitable<std::uint64_t> purge_queues(control_channel& control,
                                            std::vector<std::string> queues) {
    std::uint64_t count = 0;
    for (const std::string& each : queues) {
        const spec::queue::purge request{.queue = each};
        const auto answer = co_await control.request(request);
        count += answer->message_count;
    }
    co_return count;
}

asio::awaitable<void> purge(session& session, stats::status_reader& reader,
                            const purge_options& options, std::vector<std::string> names) {
    const std::vector<stats::queue_status> found = co_await reader.read(names);
    const stats::queue_status& status = found.front();
    if (status.problem)
        throw advice_error(*status.problem);
    if ((options.takes_waiting && !status.waiting) || (options.takes_failed && !status.failed))
        throw advice_error(
            {std::format("nothing was deleted: {}", joined(status.notes, "; ")), {}});
    if (!options.is_confirmed) {
        const std::string question =
            std::format("{}\ndelete the {} tasks of '{}'?", stats::render_text(found),
                        spell_selection(options, status.ready.value_or(0) + status.held_back,
                                        status.waiting, status.failed),
                        status.queue);
        co_await session.require_confirmation(question, "nothing was deleted");
    }
    session.start_change("the tasks may still be deleted; check with taskwire status");
    // Purge the queues in the order in which tasks move, so that no task escapes.
    std::vector<std::string> retry_queues;
    std::vector<std::string> failed_queues;
    if (options.takes_waiting)
        for (const auto& [name, count] : status.retry_queues)
            retry_queues.push_back(name);
    if (!options.takes_ready)
        names.clear();
    if (options.takes_failed && status.failed != 0U)
        failed_queues.push_back(reader.failed_queue_for(status.queue));
    const std::uint64_t waiting = co_await purge_queues(reader.connection(), retry_queues);
    const std::uint64_t ready = co_await purge_queues(reader.connection(), names);
    const std::uint64_t failed = co_await purge_queues(reader.connection(), failed_queues);
    session.log().plain(
        std::format("deleted {} tasks", spell_selection(options, ready, waiting, failed)));
    if (options.takes_waiting && options.is_confirmed)
        session.report_unchecked(found);
    if (const std::string held = stats::describe_held_tasks(status);
        options.takes_ready && !held.empty())
        session.log().warning(held);
    if (!options.takes_ready && status.ready > 0U)
        session.log().important_warning(
            std::format("'{}' still has {}; --ready deletes those too", status.queue,
                        stats::count_of(status.ready.value_or(0), "ready task")));
    if (!options.takes_waiting && status.waiting.value_or(0) > 0)
        session.log().info(
            std::format("'{}' still has {} waiting for a retry or a delay; --waiting "
                        "deletes those too",
                        status.queue, stats::count_of(status.waiting.value_or(0), "task")));
}

/// Refuses to purge a failed queue with a custom name that was not typed on the command line.
/// `setting` comes from a file or the environment, so the workers of other queues may use the same
/// failed queue.
void refuse_shared_failed_queue(const std::string& setting, const std::string& queue) {
    if (!setting.empty() && !is_failure_action(setting) && setting != failed_queue_of(queue))
        throw usage_error(std::format(
            "'{0}' may also have the failed tasks of other queues. To delete only those of '{1}', "
            "use 'taskwire failed {2} rm all'; to delete all, add --failed-queue {3}",
            setting, queue, shell_word(queue), shell_word(setting)));
}

} // namespace

int run_purge(const invocation& call) {
    purge_options options;
    command_line line;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false, &line);
    if (!queues)
        return to_int(exit_code::ok);
    options.takes_ready = options.takes_ready || options.takes_all ||
                          !(options.takes_waiting || options.takes_failed);
    options.takes_waiting = options.takes_waiting || options.takes_all;
    options.takes_failed = options.takes_failed || options.takes_all;
    if (!options.takes_failed)
        warn_if_typed(line, {"--failed-queue"}, "on what is deleted without --failed",
                      options.shared.warnings);
    if (!options.takes_waiting)
        warn_if_typed(line, {"--retry"}, "on what is deleted without --waiting",
                      options.shared.warnings);
    if (options.takes_failed && !line.typed.contains("--failed-queue"))
        refuse_shared_failed_queue(options.reader.failed_queue, queues->front());
    if (!options.is_confirmed && ::isatty(STDIN_FILENO) == 0)
        throw usage_error("purge needs --yes when stdin is not a terminal");
    session session(call, options.shared);
    options.reader.tries_round_delays = options.takes_waiting;
    stats::status_reader reader(session.pool(), options.reader);
    return session.run(purge(session, reader, options, *queues));
}

command_table purge_table() {
    static purge_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

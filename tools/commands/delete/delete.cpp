#include <commands/delete/delete.hpp>

#include <commands/delete/state_queues.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/cli/takes.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/lease_markers.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/admin/work_queue_pass.hpp>
#include <queues/broker/pause_marker.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/schedule_queue.hpp>
#include <queues/browse/queue_pass.hpp>
#include <queues/stats/status_text.hpp>

#include <unistd.h>

#include <algorithm>
#include <format>
#include <set>

namespace taskwire::tools::admin {

namespace {

/// A work queue with more ready tasks than this is not searched for the names of lease queues.
constexpr std::uint64_t searched_count_max = 100'000;
constexpr std::chrono::milliseconds search_silence_max{1'000};

struct delete_options {
    shared_options shared;
    stats::reader_options reader = {.retries = {},
                                    .counts_leftovers = true,
                                    .tries_round_delays = true,
                                    .awaits_statistics = true};
    bool takes_schedules = false;
    bool is_confirmed = false;
};

command_help delete_help() {
    return {
        .summary = "delete a queue and everything that belongs to it",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire delete mails", "shows what would be lost, and asks"},
                     {"taskwire delete -y mails", "does not ask"},
                     {"taskwire delete --schedules mails", "if it has had schedules"}},
        .description =
            {"This deletes QUEUE with its tasks, its failed, retry and lease queues, its pause "
             "marker and the shared limits of that name. It refuses while workers or other "
             "consumers are connected.",
             "Queues can share a failed queue. So QUEUE.failed stays if it has tasks that did not "
             "come from QUEUE, and a failed queue with another name always stays.",
             "Without --api-url, the lease queue of a killed worker is found only once its task "
             "has returned to QUEUE, and tasks that a quorum queue holds back are deleted without "
             "being counted."},
        .common_options = {"--yes", "--url", "--api-url"},
        .statuses =
            with_usual_statuses({{"0", "The queue was deleted."},
                                 {"1", "You did not confirm, and nothing was deleted."},
                                 {"75", "The queue is in use, or the outcome is unknown."}}),
    };
}

command_table table_of(delete_options& out) {
    command_table table = make_table(
        "delete", delete_help(),
        with_reader_options(
            {{"-y,--yes", takes::nothing(out.is_confirmed), "Do not ask for confirmation"},
             {"--schedules", takes::nothing(out.takes_schedules),
              "Also delete the state of its schedules",
              "A queue that has schedules is not deleted without this option. Stop the schedulers "
              "first: this command cannot see them."}},
            out.reader),
        out.shared);
    management::add_api_option(table, out.reader.api_url);
    return table;
}

/// One row for each retry, lease, failed or work queue to delete: its name and its number of tasks.
std::vector<text_row> parts_of(const stats::queue_status& status) {
    std::vector<text_row> result;
    result.reserve(status.retry_queues.size() + 3);
    if (status.lease_markers)
        result.push_back({marker_queue_of(status.queue), "-"});
    for (const auto& [name, count] : status.retry_queues)
        result.push_back({name, stats::spell_count(count)});
    if (!status.failed_queues.empty())
        result.push_back({failed_queue_of(status.queue), stats::spell_count(status.failed)});
    if (!status.problem)
        result.push_back(
            {status.queue, stats::spell_count(status.ready.value_or(0) + status.held_back)});
    return result;
}

std::string render_parts(const stats::queue_status& status, const state_queues& state) {
    std::vector<text_row> rows = parts_of(status);
    if (state.has_schedule)
        rows.insert(rows.begin(), text_row{schedule_queue_of(status.queue), "-"});
    for (const std::string& each : state.limit_queue_names)
        rows.insert(rows.begin(), text_row{each, "-"});
    rows.push_back({"QUEUE", "TASKS"});
    std::ranges::reverse(rows);
    return join_lines(align_rows(rows, "<>"));
}

/// *Errors*: throws advice_error if the queue is in use, or might be.
void require_unused(const stats::queue_status& status, const state_queues& state,
                    const delete_options& options) {
    const bool has_leftovers =
        status.state == stats::queue_state::missing &&
        (status.is_paused == true || state.has_schedule || !state.limit_queue_names.empty() ||
         !state.limits_in_use.empty() || !parts_of(status).empty());
    if (status.problem && !has_leftovers)
        throw advice_error(*status.problem);
    const std::uint64_t workers = status.workers.size() + status.silent_workers.value_or(0);
    if (workers > 0)
        throw advice_error({std::format("nothing was deleted: '{}' has {}", status.queue,
                                        stats::count_of(workers, "worker")),
                            "stop them first; taskwire status lists the workers",
                            exit_code::temporary});
    if (status.consumers > 0U)
        throw advice_error({std::format("nothing was deleted: '{}' has {}", status.queue,
                                        stats::count_of(status.consumers.value_or(0), "consumer")),
                            std::format("stop them first; {}", stats::dead_node_hint),
                            exit_code::temporary});
    if (!state.limits_in_use.empty())
        throw advice_error({std::format("nothing was deleted: workers are using '{}'",
                                        state.limits_in_use.front()),
                            "stop all workers with that limit first", exit_code::temporary});
    if (status.coverage != stats::roll_call_coverage::complete)
        throw advice_error(
            {"nothing was deleted: " + stats::describe_gap(status.queue, status.coverage),
             "try again when that node is running", exit_code::unavailable});
    if (!status.notes.empty())
        throw advice_error(
            {std::format("nothing was deleted: {}", joined(status.notes, "; ")), {}});
    if (state.has_schedule && !options.takes_schedules)
        throw advice_error(
            {std::format("nothing was deleted: '{}' has schedules, and their schedulers "
                         "may still be running",
                         status.queue),
             "stop each taskwire schedule for this queue, then add --schedules",
             exit_code::temporary});
}

std::uint64_t task_count_of(const stats::queue_status& status) {
    return status.ready.value_or(0) + status.held_back + status.waiting.value_or(0) +
           status.failed.value_or(0);
}

asio::awaitable<void> require_no_owner(control_channel& control, std::string queue) {
    const std::string owner = owner_of(queue);
    if (owner.empty())
        co_return;
    const auto counts = co_await read_counts(control, owner);
    if (counts)
        throw advice_error(
            {std::format("nothing was deleted: '{}' belongs to the queue '{}'", queue, owner),
             "taskwire purge deletes tasks, and taskwire topology --prune deletes unused retry "
             "queues",
             exit_code::configuration});
}

/// Returns the lease queues that the tasks in `queue` name in their headers. Lease queues have
/// random names, so AMQP offers no other way to find them. The tasks are consumed, and so deleted.
asio::awaitable<std::set<std::string>> find_lease_queues(client main_client,
                                                         const connect_options& broker,
                                                         std::string queue, std::uint64_t ready) {
    std::set<std::string> result;
    const queue_kind kind = co_await read_queue_kind(main_client, queue, broker);
    if (kind == queue_kind::stream)
        co_return result;
    consumer_options options;
    options.prefetch_count = 100;
    options.on_overflow = on_overflow::stop_reading;
    const consumer tasks = co_await main_client.open_consumer(queue, options);
    for (; ready > 0; --ready) {
        const std::optional<delivery> task = co_await tasks.next_within(search_silence_max);
        if (!task)
            break;
        if (is_lease_of(queue, lease_of(*task)))
            result.emplace(lease_of(*task));
        tasks.ack(task->id(), [](settle_result) {});
    }
    co_await tasks.close();
    co_return result;
}

/// Checks the permission to delete a queue before anything is lost. It does so by declaring the
/// queue, because declaring and deleting both need the configure permission.
asio::awaitable<bool> require_deletable(side_channel channel, std::string queue) {
    const spec::queue::declare existing{.queue = queue, .durable = true};
    try {
        co_await channel.request(existing);
    } catch (const error& fault) {
        if (fault.code() != reply_code::precondition_failed &&
            (fault.code() != reply_code::internal_error ||
             !refusal_may_overflow(queue, channel.broker())))
            throw;
    }
    co_return true;
}

asio::awaitable<void> delete_one(control_channel& control, std::string queue) {
    const spec::queue::delete_ request{.queue = queue};
    co_await control.request(request);
}

/// Deletes the lease and retry queues first, and the work queue after them. If the command fails
/// halfway, this order leaves no task waiting to return to a missing queue.
asio::awaitable<void> delete_work_queue(session& session, control_channel& control,
                                        const stats::queue_status& status) {
    if (!status.is_complete() && status.ready > 0U && status.ready <= searched_count_max) {
        co_await control.disconnect(); // the broker may limit the number of connections
        const client main_client = co_await session.pool().open_main();
        const std::set<std::string> leases = co_await find_lease_queues(
            main_client, session.broker(), status.queue, status.ready.value_or(0));
        co_await session.pool().disconnect(purpose::main);
        for (const std::string& each : leases)
            co_await delete_one(control, each);
    }
    for (const auto& each : status.retry_queues)
        co_await delete_one(control, each.first);
    if (status.lease_markers)
        co_await delete_one(control, marker_queue_of(status.queue));
    if (!status.problem)
        co_await delete_one(control, status.queue);
    if (status.is_paused == true)
        co_await write_pause(control, status.queue, false);
}

/// True if `task` has failed in `queue`. The queue's name is in a header, set by the worker or, for
/// a dead-lettered task, by the broker.
bool has_failed_in(const delivery& task, const std::string& queue) {
    if (const std::string source = source_queue_of(task); !source.empty())
        return source == queue;
    const auto death =
        task.headers().find(std::string(broker_headers::first_death_prefix) + "queue");
    const std::string source(death ? death->as_string().value_or("") : "");
    return source == queue || owner_of(source) == queue;
}

struct failed_counts {
    std::uint64_t deleted = 0;
    std::uint64_t kept = 0;
};

asio::awaitable<void> sort_failed_task(browse::queue_pass& pass, const std::string& queue,
                                       failed_counts& counts, browse::read_task task) {
    if (has_failed_in(task.message, queue)) {
        ++counts.deleted;
        pass.reader().acknowledge(task.where, [](settle_result) {});
    } else {
        ++counts.kept;
        pass.keep(std::move(task));
    }
    co_return;
}

/// Deletes the failed tasks of the work queue. Also deletes the failed queue, unless it still has
/// consumers or tasks, which may belong to other work queues.
asio::awaitable<int> delete_failed_queue(session& session, control_channel& control,
                                         const stats::queue_status& status, failed_counts& counts) {
    const std::string name = failed_queue_of(status.queue);
    if (status.failed != 0U) {
        co_await control.disconnect();
        browse::queue_pass pass(session.pool(), session.log());
        const browse::pass_plan plan{.queue = name,
                                     .on_alarm = browse::alarm_rule::requeue,
                                     .visit = std::bind_front(sort_failed_task, std::ref(pass),
                                                              std::cref(status.queue),
                                                              std::ref(counts))};
        const client no_client;
        const int exit_status =
            co_await pass_over(session, no_client, pass, plan, requeue_foreign_messages);
        if (exit_status != 0)
            co_return exit_status;
    }
    const auto remaining = co_await read_counts(control, name);
    if (counts.kept + status.held_back_failed > 0 ||
        (remaining && (remaining->ready > 0 || remaining->consumers > 0)))
        session.log().warning(std::format("'{}' stays, because it has a reader, or tasks that may "
                                          "belong to other queues; to remove it: {}",
                                          name,
                                          suggested_command("delete", shell_operands({name}))));
    else
        co_await delete_one(control, name);
    co_return to_int(exit_code::ok);
}

asio::awaitable<int> delete_parts(session& session, control_channel& control,
                                  const stats::queue_status& status, const state_queues& state) {
    std::vector<std::string> parts;
    for (const text_row& each : parts_of(status))
        parts.push_back(each.front());
    const bool are_deletable = co_await request_in_parallel(control, parts, require_deletable);
    if (!are_deletable)
        for (const std::string& each : parts)
            co_await require_deletable(control, each);
    session.start_change(
        "the queues may still be deleted; run the command again to delete the rest");
    co_await delete_work_queue(session, control, status);
    if (state.has_schedule)
        co_await delete_one(control, schedule_queue_of(status.queue));
    for (const std::string& each : state.limit_queue_names)
        co_await delete_one(control, each);
    if (!state.limit_queue_names.empty())
        session.log().info(std::format("deleted the shared limits of '{}'", status.queue));
    failed_counts failed;
    int exit_status = to_int(exit_code::ok);
    if (!status.failed_queues.empty())
        exit_status = co_await delete_failed_queue(session, control, status, failed);
    session.log().plain(
        std::format("deleted '{}' with {} ready, {} waiting and {} failed tasks", status.queue,
                    stats::spell_count(status.ready.value_or(0)),
                    stats::spell_count(status.waiting.value_or(0) + status.held_back),
                    stats::spell_count(failed.deleted)));
    if (status.may_have_lost_lease())
        session.log().info(std::format(
            "after a killed worker, '{}.lease.*' may remain; delete finds those with --api-url",
            status.queue));
    co_return exit_status;
}

asio::awaitable<int> delete_queue(session& session, stats::status_reader& reader,
                                  std::vector<std::string> names, const delete_options& options) {
    control_channel& control = reader.connection();
    co_await require_no_owner(control, names.front());
    std::vector<stats::queue_status> found = co_await reader.read(names);
    state_queues state = co_await find_state_queues(reader, found.front());
    require_unused(found.front(), state, options);
    const std::uint64_t shown_count = task_count_of(found.front());
    if (!options.is_confirmed) {
        session.report_unchecked(found);
        const std::string question =
            render_parts(found.front(), state) + "\ndelete these queues with their tasks?";
        co_await session.require_confirmation(question, "nothing was deleted");
        reader.refresh(); // a worker or a producer may have started meanwhile
        found = co_await reader.read(names);
        state = co_await find_state_queues(reader, found.front());
        require_unused(found.front(), state, options);
    }
    const stats::queue_status& status = found.front();
    if (task_count_of(status) > shown_count)
        throw advice_error(
            {std::format("nothing was deleted: '{}' now has {} instead of {}", status.queue,
                         stats::count_of(task_count_of(status), "task"), shown_count),
             "stop its producers first", exit_code::temporary});
    co_return co_await delete_parts(session, control, status, state);
}

} // namespace

int run_delete(const invocation& call) {
    delete_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false);
    if (!queues)
        return to_int(exit_code::ok);
    if (!options.is_confirmed && ::isatty(STDIN_FILENO) == 0)
        throw usage_error("delete needs --yes when stdin is not a terminal");
    session session(call, options.shared);
    const std::string failed = std::exchange(options.reader.failed_queue, {});
    if (!failed.empty() && failed != failed_queue_of(queues->front()))
        session.log().info(std::format("'{}' stays, because other queues may share it", failed));
    stats::status_reader reader(session.pool(), options.reader);
    return session.run(delete_queue(session, reader, *queues, options));
}

command_table delete_table() {
    static delete_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

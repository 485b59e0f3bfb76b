#include <admin/commands.hpp>

#include <admin/queue_kind.hpp>
#include <admin/session.hpp>
#include <broker/pause_marker.hpp>
#include <broker/queue_stats.hpp>
#include <broker/schedule_queue.hpp>
#include <browse/queue_pass.hpp>
#include <cli/takes.hpp>
#include <status/status_text.hpp>
#include <task_format/task_parser.hpp>
#include <task_format/usual_retry_times.hpp>

#include <fmt/format.h>

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <set>

namespace taskwire::tools::admin {

namespace {

/// A longer queue is not searched for the names of lease queues.
constexpr std::uint64_t searched_count_max = 100'000;
constexpr std::chrono::milliseconds search_silence_max{1'000};

struct delete_options {
    shared_options shared;
    status::reader_options reader = {.retries = {}, .counts_leftovers = true};
    bool is_confirmed = false;
};

command_help delete_help() {
    return {
        .summary = "delete a queue and everything that belongs to it",
        .usage = {"[OPTIONS] QUEUE"},
        .examples = {{"taskwire delete mails", "shows what would be lost, and asks"},
                     {"taskwire delete -y mails", "does not ask"},
                     {"taskwire delete --retry 7s mails", "if the workers had unusual delays"}},
        .description =
            {"This deletes QUEUE with its tasks, its failed, retry and lease queues, its pause "
             "marker and the state of its schedules. "
             "It refuses while workers or other consumers are connected. A failed queue "
             "with another name than QUEUE.failed stays, because other queues may share it.",
             "AMQP cannot list queues. Retry queues are found if their delay is a round number or "
             "is in --retry. The lease queue of a killed worker is found once its task has "
             "returned to QUEUE."},
        .common_options = {"--yes", "--retry", "--url"},
        .statuses =
            with_usual_statuses({{"0", "The queue was deleted."},
                                 {"1", "You did not confirm, and nothing was deleted."},
                                 {"75", "The queue is in use, or the outcome is unknown."}}),
    };
}

command_table table_of(delete_options& out) {
    return make_table("delete", delete_help(),
                      with_reader_options({{"-y,--yes", takes::nothing(out.is_confirmed),
                                            "Do not ask for confirmation"}},
                                          out.reader),
                      out.shared);
}

/// The queues to delete, with their counts. The work queue is the last, so that a run that fails
/// leaves no tasks that wait to return to a missing queue.
std::vector<text_row> parts_of(const status::queue_status& of) {
    std::vector<text_row> result;
    result.reserve(of.retry_queues.size() + 2);
    for (const auto& [name, count] : of.retry_queues)
        result.push_back({name, status::spell_count(count)});
    if (of.has_failed_queue)
        result.push_back({failed_queue_of(of.queue), status::spell_count(of.failed)});
    if (!of.problem)
        result.push_back({of.queue, status::spell_count(of.ready)});
    return result;
}

std::string render_parts(const status::queue_status& of, bool has_schedule) {
    std::vector<text_row> rows = parts_of(of);
    if (has_schedule)
        rows.insert(rows.begin(), text_row{schedule_queue_of(of.queue), "-"});
    rows.push_back({"QUEUE", "TASKS"});
    std::ranges::reverse(rows);
    return join_lines(align_rows(rows, "<>"));
}

/// False also if the user may not delete that queue, or if it only has the same name.
asio::awaitable<bool> has_schedule_queue(carrier& by, const status::queue_status& of) {
    const std::string name = schedule_queue_of(of.queue);
    if ((of.problem && of.state != status::queue_state::missing) ||
        name.size() > short_string_size_max)
        co_return false;
    try {
        const side_channel on(by);
        co_await read_queue_counts(on, name);
        const broker_version version = co_await by.version();
        const std::string difference = co_await declare_schedule_queue(by, of.queue, version);
        const bool is_ours = difference.empty();
        co_return is_ours;
    } catch (const error& why) {
        if (!is_channel_error(why) || is_away(why))
            throw;
    }
    co_return false;
}

std::optional<advice> obstacle_to_deleting(const status::queue_status& of, bool has_schedule) {
    const bool has_leftovers = of.state == status::queue_state::missing &&
                               (of.is_paused == true || has_schedule || !parts_of(of).empty());
    if (of.problem && !has_leftovers)
        return of.problem;
    const std::uint64_t workers = of.workers.size() + of.silent_workers.value_or(0);
    if (workers > 0 || of.consumers > 0U)
        return advice{fmt::format("nothing was deleted: '{}' has {}", of.queue,
                                  workers > 0
                                      ? status::count_of(workers, "worker")
                                      : status::count_of(of.consumers.value_or(0), "consumer")),
                      "stop them first; taskwire status lists the workers", exit_code::temporary};
    if (!of.notes.empty())
        return advice{fmt::format("nothing was deleted: {}", fmt::join(of.notes, "; ")), {}};
    return std::nullopt;
}

/// A lease queue has a random name, which only its task knows. This consumes the tasks.
asio::awaitable<std::set<std::string>> find_lease_queues(client on, std::string queue,
                                                         std::uint64_t ready) {
    std::set<std::string> result;
    if (ready == 0 || ready > searched_count_max)
        co_return result;
    const queue_kind kind = co_await read_queue_kind(on, queue);
    if (kind == queue_kind::stream)
        co_return result;
    consumer_options options;
    options.prefetch_count = 100;
    options.on_overflow = on_overflow::stop_reading;
    const consumer tasks = co_await on.open_consumer(queue, options);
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

/// A declaration needs the same permission as a deletion, and fails before anything is lost.
asio::awaitable<void> require_deletable(carrier& by, std::string queue) {
    const planned_queue existing(queue, table{});
    try {
        co_await declare(by, existing);
    } catch (const error& fault) {
        if (fault.code() != reply_code::internal_error || !refusal_may_overflow(queue, by.broker()))
            throw;
    }
}

asio::awaitable<void> delete_one(carrier& by, std::string queue) {
    const spec::queue::delete_ order{.queue = queue};
    co_await by.request(order);
}

asio::awaitable<void> delete_parts(session& run, carrier& by, const status::queue_status& of) {
    const std::vector<text_row> parts = parts_of(of);
    for (const text_row& each : parts)
        co_await require_deletable(by, each.front());
    const client on = co_await browse::open_client(run.executor(), run.broker());
    const std::set<std::string> leases =
        co_await find_lease_queues(on, of.queue, of.ready.value_or(0));
    co_await browse::close_client(on);
    for (const std::string& each : leases)
        co_await delete_one(by, each);
    for (const text_row& each : parts)
        co_await delete_one(by, each.front());
    if (of.is_paused == true)
        co_await write_pause(by, of.queue, false);
}

asio::awaitable<int> delete_queue(session& run, status::status_reader& reader,
                                  std::vector<std::string> names, bool is_confirmed) {
    std::vector<status::queue_status> found = co_await reader.read(names);
    const bool has_schedule = co_await has_schedule_queue(reader.connection(), found.front());
    if (!is_confirmed && !obstacle_to_deleting(found.front(), has_schedule)) {
        const std::string question =
            render_parts(found.front(), has_schedule) + "\ndelete these queues with their tasks?";
        const bool is_wanted = co_await run.confirm_deletion(question);
        if (!is_wanted)
            co_return to_int(exit_code::failed_tasks);
        reader.refresh(); // a worker may have started meanwhile
        found = co_await reader.read(names);
    }
    const status::queue_status& of = found.front();
    if (const std::optional<advice> obstacle = obstacle_to_deleting(of, has_schedule))
        co_return run.fail(*obstacle);
    run.start_change("the queues may still be deleted; run the command again to delete the rest");
    co_await delete_parts(run, reader.connection(), of);
    if (has_schedule) // last, or a running scheduler would declare it again
        co_await delete_one(reader.connection(), schedule_queue_of(of.queue));
    run.log().plain(fmt::format("deleted '{}' with {} ready, {} waiting and {} failed tasks",
                                of.queue, status::spell_count(of.ready.value_or(0)),
                                status::spell_count(of.waiting), status::spell_count(of.failed)));
    co_return to_int(exit_code::ok);
}

} // namespace

int run_delete(const invocation& call) {
    delete_options options;
    const auto queues = parse_queues(call, table_of(options), options.shared, 1, false);
    if (!queues)
        return to_int(exit_code::ok);
    if (!options.is_confirmed && ::isatty(STDIN_FILENO) == 0)
        throw usage_error("delete needs --yes when stdin is not a terminal");
    session run(call, options.shared);
    const std::string failed = std::exchange(options.reader.failed_queue, {});
    if (!failed.empty() && failed != failed_queue_of(queues->front()))
        run.log().info(fmt::format("'{}' stays, because other queues may share it", failed));
    std::ranges::copy(usual_retry_times(), std::back_inserter(options.reader.retries.times));
    status::status_reader reader(run.executor(), run.broker(), options.reader);
    return run.run(delete_queue(run, reader, *queues, options.is_confirmed),
                   [&] { reader.close(); });
}

command_table delete_table() {
    static delete_options options;
    return table_of(options);
}

} // namespace taskwire::tools::admin

#include <admin/work_queue_pass.hpp>

#include <broker/policy.hpp>
#include <broker/queue_traits.hpp>
#include <task_format/task_copy.hpp>
#include <task_format/task_parser.hpp>

#include <fmt/format.h>

#include <csignal>

namespace taskwire::tools::admin {

namespace {

/// The crashes that the queue has counted are forgotten, but not that the task may have run.
message_copy copy_for_work_queue(const delivery& task, std::string_view login) {
    requeue_note note{.origin = origin_of(task)};
    if (task.redelivered())
        note.ran_for.emplace(0);
    task_copy copy(task.properties(), note, "", login);
    copy.note_delay(delay_of(task, std::chrono::system_clock::now()).note);
    return copy.message();
}

/// Returns why the queue must not be read, if so.
asio::awaitable<std::optional<advice>> open_for_reading(session& run, browse::queue_pass& pass,
                                                        const std::string& queue) {
    co_await pass.connect();
    const bool is_there = co_await pass.open(queue);
    if (!is_there)
        co_return advice{fmt::format("queue '{}' does not exist", queue),
                         "check the name, and the vhost in the URL", exit_code::configuration};
    const std::optional<bool> is_log = co_await is_stream(pass.connection(), queue, true);
    if (is_log.value_or(false))
        co_return advice{fmt::format("'{}' is a stream", queue),
                         "tasks need a quorum or a classic queue", exit_code::configuration};
    const planned_queue usual = plan_work_queue(queue, queue_type::quorum, queue + ".failed");
    const queue_inspection found = co_await inspect_queue(pass.copies(), usual);
    const queue_traits& traits = found.traits;
    if (traits.is_auto_delete && !pass.has_company())
        co_return advice{fmt::format("'{}' is auto-delete, so reading it would delete it", queue),
                         "start a consumer first, and keep it running", exit_code::configuration};
    if (traits.has_single_active_consumer && pass.has_company())
        co_return advice{fmt::format("'{}' delivers only to its active consumer", queue),
                         "stop its consumers first", exit_code::temporary};
    const browse::keeping_rules rules{copy_for_work_queue};
    co_await pass.prepare(rules, safe_policy(queue, run.context(queue).vhost));
    if (pass.reader().seems_empty()) {
        const queue_answer answer = co_await survey(pass.copies(), queue);
        if (const auto* none = std::get_if<no_count>(&answer))
            co_return advice{none->why, {}, exit_code::unavailable};
        if (const auto* counts = std::get_if<queue_counts>(&answer))
            pass.reader().limit(counts->ready);
    }
    co_return std::nullopt;
}

} // namespace

asio::awaitable<std::optional<advice>> check_for_alarm(browse::queue_pass& pass) {
    const std::optional<std::string> alarm = co_await pass.find_alarm();
    if (!alarm)
        co_return std::nullopt;
    co_return advice{*alarm + ", so no task was read", "try again when the alarm has ended",
                     exit_code::temporary};
}

asio::awaitable<int> pass_over(session& run, browse::queue_pass& pass, std::string queue,
                               std::function<asio::awaitable<int>()> read) {
    int exit_status = 0;
    try {
        const std::optional<advice> obstacle = co_await open_for_reading(run, pass, queue);
        if (obstacle)
            exit_status = run.fail(*obstacle);
        else
            exit_status = co_await read();
    } catch (const error& fault) {
        exit_status = run.fail(advise(fault, run.context(queue)));
    }
    co_await pass.close();
    co_await pass.disconnect();
    if (pass.signal() != 0)
        exit_status =
            pass.signal() == SIGINT ? exit_by_signal(SIGINT) : to_int(exit_code::temporary);
    co_return exit_status;
}

} // namespace taskwire::tools::admin

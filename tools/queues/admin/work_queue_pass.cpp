#include <queues/admin/work_queue_pass.hpp>

#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <queues/broker/queue_traits.hpp>
#include <queues/browse/dead_letters.hpp>
#include <queues/browse/unknown_outcome.hpp>
#include <queues/stats/roll_call_locator.hpp>

#include <fmt/format.h>

#include <csignal>

namespace taskwire::tools::admin {

namespace {

/// Makes the copy that replaces a task in a work queue. Copying resets the broker's delivery count,
/// so the copy of a redelivered task records in its headers that the task may have run.
message_copy copy_for_work_queue(const delivery& task, std::string_view login) {
    requeue_note note{.origin = origin_of(task)};
    if (task.redelivered())
        note.ran_for.emplace(0);
    task_copy copy(task.properties(), note, "", login);
    copy.note_delay(delay_of(task, std::chrono::system_clock::now()).note);
    return copy.message();
}

/// Another application's queue may hold work, or dead letters.
message_copy copy_for_foreign_queue(const delivery& task, std::string_view login) {
    const bool is_work =
        browse::source_queues_of(task).empty() || browse::may_be_delayed_task(task);
    return is_work ? copy_for_work_queue(task, login) : browse::copy_to_keep(task, login);
}

/// True if the queue `name` exists and is declared as taskwire declares a failed queue. The name
/// alone is no proof, because another application may also have a queue called QUEUE.failed.
asio::awaitable<bool> is_our_failed_queue(control_channel& control, std::string name,
                                          broker_facts facts) {
    std::optional<queue_counts> counts;
    try {
        counts = co_await read_counts(control, name);
        if (!counts)
            co_return false;
        std::optional<planned_queue> plan = plan_failed_queue(name, facts);
        for (; plan; plan = plan->former()) {
            const std::string difference = co_await declare(control, *plan);
            if (difference.empty())
                co_return true;
        }
    } catch (const error& fault) {
        if (fault.code() == reply_code::internal_error &&
            refusal_may_overflow(name, control.broker()))
            co_return false;
        if (!is_channel_error(fault))
            throw;
        co_return counts.has_value(); // the declare was refused, so existence must suffice
    }
    co_return false;
}

bool is_failed_queue_name(const std::string& name) {
    return name.ends_with(failed_queue_of(""));
}

/// Returns the name of the failed queue that belongs to `queue`. A work queue of taskwire
/// dead-letters to its failed queue, so its arguments reveal a name that was set with
/// --failed-queue.
std::string failed_queue_named_in(const table& arguments, const std::string& queue) {
    const auto text = [&arguments](const char* name) {
        const auto value = arguments.find(name);
        return value ? value->as_string() : std::nullopt;
    };
    if (is_failed_queue_name(queue))
        return queue;
    const auto target = text("x-dead-letter-routing-key");
    const bool is_like_ours = text("x-dead-letter-exchange") == "" &&
                              text("x-overflow") == "reject-publish" && !is_timer_queue(queue);
    return target && is_like_ours ? std::string(*target) : failed_queue_of(queue);
}

asio::awaitable<bool> is_used_by_taskwire(control_channel& control, std::string queue,
                                          std::string failed, broker_facts facts) {
    const bool has_failed_queue = co_await is_our_failed_queue(control, failed, facts);
    if (has_failed_queue)
        co_return true;
    try {
        stats::roll_call_locator locator(control);
        const stats::roll_call_site site = co_await locator.locate(queue);
        co_return site.is_in_use();
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
    }
    co_return false;
}

/// *Errors*: throws advice_error if the queue must not be read.
asio::awaitable<source_queue> examine_source(client main_client, control_channel& control,
                                             std::string queue) {
    std::optional<queue_counts> counts = queue_counts{};
    try {
        counts = co_await read_counts(control, queue);
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused) // the user may still consume
            throw;
    }
    if (!counts)
        throw advice_error(missing_queue(queue));
    const bool has_consumers = counts->consumers > 0;
    const queue_kind kind = co_await read_queue_kind(main_client, queue, control.broker());
    if (kind == queue_kind::stream)
        throw advice_error({fmt::format("'{}' is a stream", queue),
                            "tasks need a quorum or a classic queue", exit_code::configuration});
    const planned_queue usual = plan_work_queue(
        queue, kind == queue_kind::classic ? queue_type::classic : queue_type::quorum,
        failed_queue_of(queue));
    const queue_inspection found = co_await inspect_queue(control, usual);
    const queue_traits& traits = found.traits;
    if (traits.is_auto_delete && !has_consumers)
        throw advice_error(
            {fmt::format("'{}' is auto-delete, so reading it would delete it", queue),
             "start a consumer first, and keep it running", exit_code::configuration});
    if (traits.has_single_active_consumer && has_consumers)
        throw advice_error({fmt::format("'{}' delivers only to its active consumer", queue),
                            "stop its consumers first", exit_code::temporary});
    const broker_facts facts = co_await broker_facts_of(main_client);
    source_queue source{queue};
    source.is_classic = kind == queue_kind::classic || !traits.may_be_quorum();
    source.has_ttl = found.arguments.find("x-message-ttl").has_value();
    source.is_requeue_free = source.is_classic || facts.has_free_requeue;
    const std::string failed = failed_queue_named_in(found.arguments, queue);
    source.is_ours = co_await is_used_by_taskwire(control, queue, failed, facts);
    if (!source.is_ours && failed != queue && failed != failed_queue_of(queue))
        source.is_ours = co_await is_our_failed_queue(control, failed_queue_of(queue), facts);
    source.may_hold_dead_letters = !source.is_ours || is_failed_queue_name(queue);
    co_return source;
}

/// If the queue seems empty, asks its leader for the count, because a quorum queue without a leader
/// also reports zero. Throws advice_error if there is no count, and otherwise returns true.
asio::awaitable<bool> check_leader(browse::queue_pass& pass, std::string queue) {
    if (!pass.reader().seems_empty())
        co_return true;
    const queue_answer answer = co_await survey(pass.copies(), queue);
    if (const auto* uncounted = std::get_if<no_count>(&answer))
        throw advice_error({uncounted->why, {}, exit_code::unavailable});
    if (const auto* counts = std::get_if<queue_counts>(&answer))
        pass.reader().limit(counts->ready);
    co_return true;
}

asio::awaitable<void> read_source(client main_client, browse::queue_pass& pass,
                                  browse::pass_plan plan, pass_planner adapt) {
    const source_queue source = co_await examine_source(main_client, pass.copies(), plan.queue);
    plan.keeping.copy = source.is_ours ? copy_for_work_queue : copy_for_foreign_queue;
    if (is_failed_queue_name(source.name))
        plan.keeping.copy = browse::copy_to_keep;
    plan.keeping.may_have_workers = true;
    plan.is_classic = source.is_classic;
    plan.approve = std::bind_front(check_leader, std::ref(pass), source.name);
    adapt(source, plan);
    if (plan.keeping.copy == nullptr && !source.is_classic) { // a requeue would drop these
        plan.keeping.copy = browse::copy_to_keep;
        plan.keeping.needs_copy = browse::has_exceeded_delivery_limit;
    }
    const browse::pass_end end = co_await pass.run(main_client, plan);
    if (end == browse::pass_end::no_such_queue)
        throw advice_error(missing_queue(source.name));
    if (end == browse::pass_end::alarm)
        throw advice_error({pass.alarm() + ", so no task was read",
                            "try again when the alarm has ended", exit_code::temporary});
}

} // namespace

void requeue_foreign_messages(const source_queue& source, browse::pass_plan& plan) {
    if ((source.is_requeue_free && !source.is_ours) || is_timer_queue(source.name))
        plan.keeping.copy = nullptr;
}

void plan_search(browse::queue_pass& pass, browse::pass_plan& plan) {
    constexpr std::uint64_t requeued_count_max = 10'000;
    plan.is_search = true;
    plan.keeping.needs_copy = nullptr;
    plan.limit = requeued_count_max;
    if (plan.keeping.copy == nullptr)
        return;
    plan.on_alarm = browse::alarm_rule::refuse;
    plan.approve = [&pass, approve = plan.approve] {
        pass.reader().read_all_in_parts();
        return approve();
    };
}

bool check_search_is_complete(reporter& log, browse::queue_pass& pass, const std::string& queue) {
    const browse::queue_reader& reader = pass.reader();
    if (pass.has_overlapped() ||
        reader.read() + reader.held_elsewhere() >= reader.count().value_or(0))
        return true;
    log.important_warning(fmt::format("only the first {} of {} tasks in '{}' were searched",
                                      grouped(reader.read()), grouped(reader.count().value_or(0)),
                                      queue));
    if (pass.was_copy_nacked())
        log.error(
            fmt::format("'{}' is full or unavailable, and a search needs room for copies", queue),
            "raise its max-length or max-length-bytes, or let workers shorten it; then run "
            "the command again");
    return false;
}

bool check_overlap(reporter& log, const std::string& queue, const task_search& search) {
    if (search.has_found_named_ids())
        return true;
    log.error(
        fmt::format("another command was reading '{}' at the same time, so selected tasks may "
                    "have been missed",
                    queue),
        "run this command again when the other one has ended");
    return false;
}

bool check_overtaking(reporter& log, const std::string& queue, const task_search& search) {
    if (search.has_found_named_ids())
        return true;
    log.error(fmt::format("tasks with a priority kept arriving in '{}', so selected tasks behind "
                          "them may have been missed",
                          queue),
              "run this command again when fewer of them arrive");
    return false;
}

void warn_of_low_priorities(reporter& log, const browse::queue_pass& pass,
                            const std::string& queue) {
    if (pass.may_have_missed_low_priorities())
        log.important_warning(fmt::format(
            "tasks arrived in '{}' during the search, and may hide tasks of a lower priority; to "
            "search those too, stop the queue's producers and run this command again",
            queue));
}

asio::awaitable<int> pass_over(session& session, client main_client, browse::queue_pass& pass,
                               browse::pass_plan plan, pass_planner adapt) {
    std::optional<advice> problem;
    const bool owns_client = !main_client;
    try {
        if (owns_client)
            main_client = co_await session.pool().open_main();
        co_await read_source(main_client, pass, plan, adapt);
    } catch (const advice_error& fault) {
        problem = fault.reason();
    } catch (const error& fault) {
        const advice_context context = session.context(plan.queue);
        if (plan.outlet != nullptr && fault.code() == errc::request_timed_out)
            problem = advise_on_change(fault, context, "some tasks may be in both queues");
        else
            problem = advise(fault, context);
    }
    int exit_status = problem ? session.fail(*problem) : 0;
    if (pass.may_have_duplicated())
        exit_status = session.fail(advise_on_broken_copying(plan.queue));
    if (owns_client) {
        pass.copies().close();
        co_await session.pool().disconnect(purpose::main);
    }
    if (pass.signal() != 0)
        exit_status =
            pass.signal() == SIGINT ? exit_by_signal(SIGINT) : to_int(exit_code::temporary);
    co_return exit_status;
}

} // namespace taskwire::tools::admin

#include <queues/admin/work_queue_pass.hpp>

#include <common/cli/takes.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <common/units/number.hpp>
#include <queues/browse/dead_letters.hpp>
#include <queues/browse/unknown_outcome.hpp>
#include <queues/stats/roll_call_locator.hpp>

#include <csignal>
#include <format>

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
    message_copy result = copy.message();
    browse::keep_expiry(result, task);
    return result;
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

std::optional<std::string_view> text_argument(const table& arguments, std::string_view name) {
    const auto value = arguments.find(name);
    return value ? value->as_string() : std::nullopt;
}

bool has_arguments_like_ours(const table& arguments) {
    return text_argument(arguments, "x-dead-letter-exchange") == "" &&
           text_argument(arguments, "x-overflow") == "reject-publish";
}

/// Returns the name of the failed queue that belongs to `queue`. A work queue of taskwire
/// dead-letters to its failed queue, so its arguments reveal a name that was set with
/// --failed-queue.
std::string failed_queue_named_in(const table& arguments, const std::string& queue) {
    if (is_failed_queue_name(queue))
        return queue;
    const auto target = text_argument(arguments, "x-dead-letter-routing-key");
    const bool is_like_ours = has_arguments_like_ours(arguments) && !is_timer_queue(queue);
    return target && is_like_ours ? std::string(*target) : failed_queue_of(queue);
}

/// True if taskwire has declared the failed queue of `queue`, or a worker has used its roll call.
asio::awaitable<bool> is_used_by_taskwire(control_channel& control, std::string queue,
                                          table arguments) {
    const broker_facts facts = co_await control.facts();
    const std::string failed = failed_queue_named_in(arguments, queue);
    bool is_used = co_await is_our_failed_queue(control, failed, facts);
    try {
        if (!is_used) {
            stats::roll_call_locator locator(control);
            const stats::roll_call_site site = co_await locator.locate(queue);
            is_used = site.is_in_use();
        }
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
    }
    if (!is_used && failed != queue && failed != failed_queue_of(queue))
        is_used = co_await is_our_failed_queue(control, failed_queue_of(queue), facts);
    co_return is_used;
}

browse::limit_effect limit_effect_of(queue_kind kind, const queue_inspection& found) {
    if (kind == queue_kind::classic || !found.traits.may_be_quorum())
        return browse::limit_effect::none;
    const bool moves = has_arguments_like_ours(found.arguments) &&
                       text_argument(found.arguments, "x-dead-letter-strategy") == "at-least-once";
    return moves ? browse::limit_effect::moves : browse::limit_effect::drops;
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
    std::optional<source_queue> source =
        co_await examine_queue(main_client, pass.copies(), plan.queue);
    if (!source)
        throw advice_error(missing_queue(plan.queue));
    source->is_ours = co_await is_used_by_taskwire(pass.copies(), plan.queue, source->arguments);
    source->may_hold_dead_letters = !source->is_ours || is_failed_queue_name(plan.queue);
    plan.keeping.copy = source->is_ours ? copy_for_work_queue : copy_for_foreign_queue;
    if (is_failed_queue_name(plan.queue))
        plan.keeping.copy = browse::copy_to_keep;
    if (is_timer_queue(plan.queue))
        plan.keeping.copy = browse::copy_for_retry_queue;
    plan.keeping.may_have_workers = true;
    plan.requeues = source->requeues;
    plan.approve = std::bind_front(check_leader, std::ref(pass), plan.queue);
    adapt(*source, plan);
    const browse::pass_end end = co_await pass.run(main_client, plan);
    if (end == browse::pass_end::no_such_queue)
        throw advice_error(missing_queue(plan.queue));
}

} // namespace

asio::awaitable<queue_inspection> inspect_usual_queue(control_channel& control, std::string queue) {
    const broker_facts facts = co_await control.facts();
    const planned_queue usual =
        is_failed_queue_name(queue)
            ? plan_failed_queue(queue, facts)
            : plan_work_queue(queue, queue_type::quorum, failed_queue_of(queue));
    co_return co_await inspect_queue(control, usual);
}

asio::awaitable<std::optional<source_queue>>
examine_queue(client main_client, control_channel& control, std::string queue) {
    std::optional<queue_counts> counts = queue_counts{};
    try {
        counts = co_await read_counts(control, queue);
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused) // the user may still consume
            throw;
    }
    if (!counts)
        co_return std::nullopt;
    const bool has_consumers = counts->consumers > 0;
    const queue_inspection found = co_await inspect_usual_queue(control, queue);
    queue_kind kind = queue_kind::unknown;
    if (!found.traits.is_complete)
        kind = co_await read_queue_kind(main_client, queue, control.broker());
    if (kind == queue_kind::stream)
        throw advice_error({std::format("'{}' is a stream", queue),
                            "tasks need a quorum or a classic queue", exit_code::configuration});
    if (found.traits.is_auto_delete && !has_consumers)
        throw advice_error(
            {std::format("'{}' is auto-delete, so reading it would delete it", queue),
             "start a consumer first, and keep it running", exit_code::configuration});
    if (found.traits.has_single_active_consumer && has_consumers)
        throw advice_error({std::format("'{}' delivers only to its active consumer", queue),
                            "stop its consumers first", exit_code::temporary});
    const broker_facts facts = co_await broker_facts_of(main_client);
    source_queue source{queue};
    source.requeues = browse::requeue_rule(limit_effect_of(kind, found), facts);
    source.arguments = found.arguments;
    co_return source;
}

option unchecked_option(bool& out) {
    return {
        "--unchecked", takes::nothing(out), "Assume that no queue has a limit that drops tasks",
        "Tasks that cannot be copied, as in a broker alarm or without the write permission, are "
        "then requeued."};
}

void requeue_foreign_messages(const source_queue& source, browse::pass_plan& plan) {
    if ((!source.requeues.is_counted() && !source.is_ours) || is_timer_queue(source.name))
        plan.keeping.prefers_copies = false;
}

void plan_search(browse::queue_pass& pass, browse::pass_plan& plan) {
    constexpr std::uint64_t requeued_count_max = 10'000;
    plan.is_search = true;
    plan.keeping.needs_copy = nullptr;
    plan.limit = requeued_count_max;
    if (!plan.keeping.prefers_copies)
        return;
    if (plan.on_alarm != browse::alarm_rule::refuse)
        plan.on_alarm = browse::alarm_rule::requeue_if_unchecked;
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
    log.important_warning(std::format("only the first {} of {} tasks in '{}' were searched",
                                      grouped(reader.read()), grouped(reader.count().value_or(0)),
                                      queue));
    if (pass.was_copy_nacked())
        log.error(
            std::format("'{}' is full or unavailable, and a search needs room for copies", queue),
            "raise its max-length or max-length-bytes, or let workers shorten it; then run "
            "the command again");
    return false;
}

bool check_overlap(reporter& log, const std::string& queue, const task_search& search) {
    if (search.has_found_named_ids())
        return true;
    log.error(
        std::format("another command was reading '{}' at the same time, so selected tasks may "
                    "have been missed",
                    queue),
        "run this command again when the other one has ended");
    return false;
}

bool check_overtaking(reporter& log, const std::string& queue, const task_search& search) {
    if (search.has_found_named_ids())
        return true;
    log.error(std::format("tasks with a priority kept arriving in '{}', so selected tasks behind "
                          "them may have been missed",
                          queue),
              "run this command again when fewer of them arrive");
    return false;
}

void warn_of_low_priorities(reporter& log, const browse::queue_pass& pass,
                            const std::string& queue) {
    if (pass.may_have_missed_low_priorities())
        log.important_warning(std::format(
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
    if (const std::optional<advice> harm = pass.harm())
        exit_status = session.fail(*harm);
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

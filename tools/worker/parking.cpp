#include <worker/parking.hpp>

#include <broker/queues.hpp>
#include <task_format/queue_plan.hpp>

#include <fmt/format.h>

#include <optional>
#include <utility>

namespace taskwire::tools::worker {

using scheduling::copy_result;

parking::parking(carrier& by, parking_queues queues, reporter& say, handlers tell)
    : by_(by),
      queues_(std::move(queues)),
      say_(say),
      tell_(std::move(tell)),
      high_priority_(queues_.work, queues_.may_create, say) {}

std::string parking::queue_of(const destination& where) const {
    switch (where.to) {
    case place::rung:
        return retry_queue_name(queues_.work, where.rung, where.priority);
    case place::failed_queue:
        return queues_.failed;
    case place::own_queue:
        break;
    }
    return queues_.work;
}

asio::awaitable<copy_result> parking::keep(scheduling::order::copy order, task_copy copy,
                                           std::string_view body) {
    destination where{std::move(order)};
    std::string queue = queue_of(where);
    try {
        const auto priority = copy.properties().priority;
        if (where.to == place::rung && is_high_priority(priority)) {
            co_await high_priority_.prepare(by_, where.rung);
            where.priority = high_priority_.choose(where.rung, priority);
            queue = queue_of(where);
        }
        const bool is_usable = co_await declare_once(where);
        if (!is_usable)
            co_return copy_result::not_kept;
        auto outcome = co_await by_.publish(queue, copy.message(), body);
        while (outcome.code() == errc::header_exceeds_frame_max && copy.shrink()) {
            say_.warning_once("a task's headers nearly fill an AMQP frame; its copy keeps them, "
                              "but lacks some of the worker's task-* headers");
            auto again = co_await by_.publish(queue, copy.message(), body);
            outcome = std::move(again);
        }
        co_return judge(where, outcome);
    } catch (const error& fault) {
        const advice what = advise(fault, context(queue));
        if (fault.code() == reply_code::access_refused && where.to != place::own_queue)
            co_return refuse(what);
        tell(where, what.remedy.empty() ? what.problem : what.problem + "; " + what.remedy);
    }
    co_return copy_result::not_kept;
}

copy_result parking::judge(const destination& where, const publish_outcome& outcome) {
    if (outcome.confirmed()) {
        told_.clear();
        if (where.to == place::rung)
            tell_.on_waiting(queue_of(where),
                             where.retry_in.value_or(std::chrono::milliseconds{0}));
        return copy_result::kept;
    }
    // A task that goes back needs no copy: it is requeued.
    if (outcome.code() == reply_code::access_refused && where.to != place::own_queue)
        return refuse(advise(outcome.code(), outcome.text(), context(queue_of(where))));
    if (outcome.code() == errc::header_exceeds_frame_max && where.to != place::own_queue)
        return judge_oversized(where);
    if (outcome.what() == publish_outcome::kind::returned) {
        const copy_result result = judge_return(where);
        if (result != copy_result::not_kept)
            return result;
    }
    tell(where, fmt::format("{} ({})", to_string(outcome.what()), outcome.text()));
    return copy_result::not_kept;
}

/// Even the smallest copy does not fit into a frame, so trying again would block the slot forever.
copy_result parking::judge_oversized(const destination& where) {
    if (where.retry_in) { // without its count of attempts the task would be retried forever
        say_.warning_once(fmt::format("a task's headers leave no room to count its attempts; it is "
                                      "moved to {} without a retry",
                                      queues_.failed));
        return copy_result::no_rung;
    }
    return refuse(
        {fmt::format("cannot move a task to {}: its headers are larger than an AMQP frame",
                     queue_of(where)),
         fmt::format("the task stays in '{}'; raise frame_max in the broker and in the "
                     "URL (?frame_max=BYTES), or remove the task",
                     queues_.work),
         exit_code::configuration});
}

/// Somebody has deleted the queue, unless it is a rung that was never there.
copy_result parking::judge_return(const destination& where) {
    const std::string queue = queue_of(where);
    if (where.priority == retry_priority::high) {
        high_priority_.forget(where.rung);
        tell_.on_missing_rung(queue);
        return copy_result::not_kept;
    }
    const auto refusal = refused_.find(queue);
    const bool was_there = declared_.erase(queue) > 0 && refusal == refused_.end();
    if (was_there && where.to == place::rung)
        tell_.on_missing_rung(queue);
    if (refusal == refused_.end())
        return copy_result::not_kept;
    const advice& why = refusal->second;
    if (where.is_vital)
        return why.code == exit_code::no_permission ? refuse(why) : copy_result::not_kept;
    if (!std::exchange(has_told_of_rungs_, true))
        say_.warning(fmt::format("tasks that fail are not tried again, but kept in {}: {}{}{}",
                                 queues_.failed, why.problem, why.remedy.empty() ? "" : "; ",
                                 why.remedy));
    return copy_result::no_rung;
}

advice_context parking::context(const std::string& queue) const {
    return make_advice_context(say_.tool(), by_.broker(), queue);
}

/// To try again would help as little as with the next task.
copy_result parking::refuse(const advice& what) {
    tell_.on_refused(what);
    return copy_result::forbidden;
}

/// Declares a queue again when that has returned a copy: somebody has deleted it. Returns false if
/// the queue cannot be used.
asio::awaitable<bool> parking::declare_once(destination where) {
    const std::string queue = queue_of(where);
    if (where.to == place::own_queue || where.priority == retry_priority::high ||
        declared_.contains(queue))
        co_return true;
    if (!queues_.may_create) {
        if (where.to == place::rung)
            refused_.insert_or_assign(queue, advice{fmt::format("queue '{}' does not exist", queue),
                                                    "leave out --must-exist to have it created",
                                                    exit_code::configuration});
        co_return true;
    }
    if (where.to == place::rung) {
        const std::string difference = co_await declare_rung(where.rung);
        if (!difference.empty()) {
            tell(where,
                 advise(reply_code::precondition_failed, difference, context(queue)).problem +
                     "; delete it, or choose another time with --retry");
            co_return false;
        }
    } else {
        co_await create_failed_queue(by_, queue);
    }
    declared_.insert(queue);
    co_return true;
}

/// Returns how a queue of that name differs: it would keep tasks for another time, or lose them. An
/// administrator may have declared the rungs of a user who may not: publishing will tell.
asio::awaitable<std::string> parking::declare_rung(std::chrono::milliseconds time) {
    const std::string queue = retry_queue_name(queues_.work, time);
    std::optional<advice> refusal;
    try {
        std::string difference = co_await declare(by_, plan_retry_queue(queues_.work, time));
        refused_.erase(queue);
        co_return difference;
    } catch (const error& fault) {
        const bool is_forbidden = fault.code() == reply_code::access_refused;
        if (!is_forbidden && fault.code() != reply_code::precondition_failed)
            throw;
        refusal = advise(fault, context(queue));
        if (is_forbidden)
            refusal->remedy = fmt::format("an administrator can declare it: see taskwire-worker "
                                          "topology --print ctl {}",
                                          shell_operands({queues_.work}));
    }
    refused_.insert_or_assign(queue, *refusal);
    co_return std::string{};
}

asio::awaitable<void> parking::check_permission() {
    try {
        const message_copy nothing({}, {}, {});
        const auto outcome = co_await by_.publish({}, nothing, {});
        if (outcome.code() == reply_code::access_refused)
            say_.warning(fmt::format(
                "{}: the first task that fails will end the worker, because no copy of it can be "
                "kept",
                advise(outcome.code(), outcome.text(), context(queues_.work)).problem));
    } catch (const error& fault) {
        say_.detail(fmt::format("cannot ask whether publishing is allowed: {}", fault.what()));
    }
    co_await by_.rest(); // it may be long until it is needed
}

void parking::tell(const destination& where, const std::string& problem) {
    if (std::exchange(told_, problem) == problem)
        return;
    const std::string queue = queue_of(where);
    say_.warning(
        where.to == place::own_queue
            ? fmt::format("cannot put tasks at the end of '{}': {}; requeueing them, "
                          "which the broker may count as failed deliveries",
                          queue, problem)
            : fmt::format("cannot keep a failed task in {} yet: {}; trying again", queue, problem));
}

} // namespace taskwire::tools::worker

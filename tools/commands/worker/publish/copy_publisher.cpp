#include <commands/worker/publish/copy_publisher.hpp>

#include <common/cli/suggested_command.hpp>
#include <common/io/host_name.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/broker/queues.hpp>
#include <queues/browse/dead_letters.hpp>

#include <format>
#include <utility>

namespace taskwire::tools::worker {

using scheduling::publish_result;

namespace {

std::chrono::milliseconds since_1970() {
    return std::chrono::ceil<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
}

} // namespace

copy_publisher::copy_publisher(control_channel& by, copy_queues queues, reporter& say,
                               handlers tell)
    : by_(by),
      queues_(std::move(queues)),
      say_(say),
      tell_(std::move(tell)),
      high_priority_(queues_.work, queues_.may_create, say) {}

std::string copy_publisher::queue_of(const target& where) const {
    if (where.to == place::retry_queue)
        return retry_queue_name(queues_.work, where.retry_queue, where.priority);
    return where.to == place::failed_queue ? queues_.failed : queues_.work;
}

task_copy copy_publisher::copy_of(const scheduling::outgoing& message, const delivery& task,
                                  const std::string& id) const {
    if (!message.failure) {
        const requeue_note note{
            .crashes = message.lost_runs, .ran_for = message.ran_for, .origin = origin_of(task)};
        return {task.properties(), note, id, by_.login()};
    }
    const scheduling::run_result& result = *message.failure;
    const bool is_attempt = message.ran_for || result.error != cancelled_error;
    const failure_note note{.attempt = attempt_of(task.properties()) - (is_attempt ? 0 : 1),
                            .error = result.error,
                            .exit_status = result.exit_status,
                            .host = host_name(),
                            .failed_at_s =
                                static_cast<std::uint64_t>(since_1970() / std::chrono::seconds{1}),
                            .queue = queues_.work,
                            .origin = origin_of(task),
                            .stderr_tail = result.stderr_tail,
                            .retry_in = message.retry_in,
                            .crashes = message.lost_runs,
                            .is_redelivered = is_redelivered(task),
                            .is_replied = message.wants_reply};
    return {task.properties(), note, id, by_.login()};
}

asio::awaitable<publish_result> copy_publisher::publish(scheduling::outgoing message,
                                                        std::shared_ptr<const delivery> task,
                                                        std::string id) {
    task_copy copy = copy_of(message, *task, id);
    // `retry_in` is empty if the copy goes to the failed queue after all. Such a copy gets no start
    // time.
    if (message.starts_in && message.retry_in)
        copy.delay_until((since_1970() + *message.starts_in).count());
    copy.note_delay(message.delay);
    const std::string_view body = task->body();
    target where{std::move(message)};
    std::string queue = queue_of(where);
    // During an alarm, the copy would reach its queue only when the alarm ends. Only a failed task
    // has to wait for that. For any other task, the publish fails at once.
    if (by_.is_blocked() && !where.failure) {
        tell(where, "the broker has a memory or disk alarm");
        co_return publish_result::failed;
    }
    try {
        const auto priority = copy.properties().priority;
        if (where.to == place::retry_queue && is_high_priority(priority)) {
            co_await high_priority_.prepare(by_, where.retry_queue);
            where.priority = high_priority_.choose(where.retry_queue, priority);
            queue = queue_of(where);
        }
        if (!co_await declare_once(where))
            co_return publish_result::failed;
        if (where.to == place::work_queue && was_dead_lettered(*task)) {
            const broker_facts facts = co_await by_.facts();
            message_copy whole = copy.message();
            browse::keep_deaths(whole.headers(), *task, facts);
            const auto outcome = co_await by_.publish(queue, whole, body);
            if (outcome.code() != errc::header_exceeds_frame_max)
                co_return judge(where, outcome);
        }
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
        if (fault.code() == reply_code::access_refused && where.to != place::work_queue)
            co_return refuse(what);
        tell(where, what.remedy.empty() ? what.problem : what.problem + "; " + what.remedy);
    }
    co_return publish_result::failed;
}

publish_result copy_publisher::judge(const target& where, const publish_outcome& outcome) {
    if (outcome.confirmed()) {
        told_.clear();
        if (where.to == place::retry_queue)
            tell_.on_waiting(queue_of(where),
                             where.retry_in.value_or(std::chrono::milliseconds{0}));
        return publish_result::confirmed;
    }
    // A missing permission is fatal, except for a copy to the work queue: that task can be requeued
    // instead.
    if (outcome.code() == reply_code::access_refused && where.to != place::work_queue)
        return refuse(advise(outcome.code(), outcome.text(), context(queue_of(where))));
    if (outcome.code() == errc::header_exceeds_frame_max && where.to != place::work_queue)
        return judge_oversized(where);
    if (outcome.what() == publish_outcome::kind::returned) {
        const publish_result result = judge_return(where);
        if (result != publish_result::failed)
            return result;
    }
    tell(where, std::format("{} ({})", to_string(outcome.what()), outcome.text()));
    if (outcome.what() == publish_outcome::kind::nacked && where.to == place::failed_queue)
        say_.warning_once(std::format(
            "'{}' may have reached a max-length; if taskwire failed "
            "lists fewer tasks, the rest have expired under a "
            "message-ttl and are hidden; to free the queue within three "
            "minutes: {}",
            queues_.failed,
            suggested_command("producer", "--create " +
                                              shell_operands({queues_.failed + ".dropped"}) +
                                              " </dev/null")));
    return publish_result::failed;
}

/// Even the smallest copy does not fit into a frame, so trying again would block the slot forever.
publish_result copy_publisher::judge_oversized(const target& where) {
    if (where.retry_in) {
        // The copy has no room for the attempt count, without which the task would be retried
        // forever.
        say_.warning_once(std::format("a task's headers leave no room to count its attempts; it is "
                                      "moved to {} without a retry",
                                      queues_.failed));
        return publish_result::no_retry_queue;
    }
    return refuse(
        {std::format("cannot move a task to {}: its headers are larger than an AMQP frame",
                     queue_of(where)),
         std::format("the task stays in '{}'; raise frame_max in the broker and in the "
                     "URL (?frame_max=BYTES), or remove the task",
                     queues_.work),
         exit_code::configuration});
}

/// Handles a copy that the broker has returned because its queue does not exist. Somebody has
/// deleted the queue, unless it is a retry queue that this worker could not declare.
publish_result copy_publisher::judge_return(const target& where) {
    const std::string queue = queue_of(where);
    if (where.priority == retry_priority::high) {
        high_priority_.forget(where.retry_queue);
        tell_.on_missing_rung(queue);
        return publish_result::failed;
    }
    const auto refusal = refused_.find(queue);
    const bool was_there = declared_.erase(queue) > 0 && refusal == refused_.end();
    if (was_there && where.to == place::retry_queue)
        tell_.on_missing_rung(queue);
    if (refusal == refused_.end())
        return publish_result::failed;
    const advice& why = refusal->second;
    if (!where.failure) // a delayed task must not go to the failed queue instead
        return why.code == exit_code::no_permission ? refuse(why) : publish_result::failed;
    if (!std::exchange(has_told_of_rungs_, true))
        say_.warning(std::format("failed tasks cannot be retried, and go straight to {}: {}{}{}",
                                 queues_.failed, why.problem, why.remedy.empty() ? "" : "; ",
                                 why.remedy));
    return publish_result::no_retry_queue;
}

advice_context copy_publisher::context(const std::string& queue) const {
    return make_advice_context(say_.tool(), by_.broker(), queue);
}

/// Reports a refusal as fatal, because it would recur for each further try and each further task.
publish_result copy_publisher::refuse(const advice& what) {
    tell_.on_refused(what);
    return publish_result::forbidden;
}

/// Declares the copy's queue before its first use, and again after a returned copy has shown that
/// somebody has deleted the queue. Returns false if the queue cannot be used.
asio::awaitable<bool> copy_publisher::declare_once(target where) {
    const std::string queue = queue_of(where);
    if (where.to == place::work_queue || where.priority == retry_priority::high ||
        declared_.contains(queue))
        co_return true;
    if (!queues_.may_create) {
        if (where.to == place::retry_queue)
            refused_.insert_or_assign(queue, advice{std::format("queue '{}' does not exist", queue),
                                                    "remove --must-exist to have it created",
                                                    exit_code::configuration});
        co_return true;
    }
    if (where.to == place::retry_queue) {
        const std::string difference = co_await declare_rung(where.retry_queue);
        if (!difference.empty()) {
            tell(where,
                 advise(reply_code::precondition_failed, difference, context(queue)).problem +
                     "; delete it, or choose another time with --retry");
            co_return false;
        }
    } else {
        const async_mutex::guard alone = co_await declaring_.lock();
        if (!declared_.contains(queue)) // many tasks can fail at once
            co_await create_failed_queue(by_, queue);
    }
    declared_.insert(queue);
    co_return true;
}

/// Declares the retry queue for `time`. If a queue of that name has other arguments, returns the
/// difference, because such a queue would delay tasks for the wrong time or lose them. A refused
/// declaration is only recorded: an administrator may have created the queue for this user, and
/// publishing will show whether it exists.
asio::awaitable<std::string> copy_publisher::declare_rung(std::chrono::milliseconds time) {
    const std::string queue = retry_queue_name(queues_.work, time);
    try {
        std::string difference = co_await declare(by_, plan_retry_queue(queues_.work, time));
        refused_.erase(queue);
        co_return difference;
    } catch (const error& fault) {
        const bool is_forbidden = fault.code() == reply_code::access_refused;
        if (!is_forbidden && fault.code() != reply_code::precondition_failed)
            throw;
        advice refusal = advise(fault, context(is_forbidden ? queue : queues_.work));
        if (is_forbidden)
            refusal.remedy = std::format(
                "an administrator can declare it: see {}",
                suggested_command("topology", "--print ctl " + shell_operands({queues_.work})));
        refused_.insert_or_assign(queue, refusal);
    }
    co_return std::string{};
}

void copy_publisher::tell(const target& where, const std::string& problem) {
    if (std::exchange(told_, problem) == problem)
        return;
    const std::string queue = queue_of(where);
    say_.warning(
        where.to == place::work_queue
            ? std::format("cannot put tasks at the end of '{}': {}; requeueing them, "
                          "which the broker may count as failed deliveries",
                          queue, problem)
            : std::format("cannot move a task to {} yet: {}; trying again", queue, problem));
}

} // namespace taskwire::tools::worker

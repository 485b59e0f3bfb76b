#include <commands/worker/report/event_text.hpp>

#include <common/encoding/text.hpp>
#include <common/units/duration.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <format>
#include <span>
#include <string_view>
#include <variant>

namespace taskwire::tools::worker {

namespace {

using kind = scheduling::event_kind;

constexpr std::size_t named_task_count_max = 5;
constexpr std::size_t shown_body_size_max = 60;

std::string name_of(int signal) {
    const char* const name = ::sigabbrev_np(signal);
    return name != nullptr ? name : std::format("signal {}", signal);
}

std::string from_queue(const event_context& where) {
    return where.queue.empty() ? "" : std::format(" from '{}'", where.queue);
}

std::string about_task(const scheduling::task_event& what) {
    return what.task_id.empty() ? what.error : std::format("task {}: {}", what.task_id, what.error);
}

std::string about_failure(const scheduling::task_event& event, const event_context& context) {
    const std::string_view start = shortened(context.body, shown_body_size_max);
    const std::string body =
        start.empty() ? "" : std::format(" ({:?}{})", start, start == context.body ? "" : "…");
    return std::format("task {}{} failed: {}", event.task_id, body, event.error);
}

event_line describe_long_run(const scheduling::task_event& what, const event_context& where) {
    const std::string problem =
        std::format("task {} has run for {}; the broker takes it back {} after its delivery",
                    what.task_id, format_duration(what.time), format_duration(where.ack_deadline));
    return {event_level::warning,
            problem + (what.kind == kind::leased
                           ? ", so it is held in a lease queue until it finishes"
                           : ", which interrupts this attempt; remove --must-exist to allow a "
                             "lease queue to hold it")};
}

} // namespace

event_line describe(const scheduling::task_event& what, const event_context& where) {
    using enum event_level;
    switch (what.kind) {
    case kind::over:
    case kind::printed:
    case kind::ack_lost:
    case kind::command_unusable: // the worker ends, and says why
        return {};
    case kind::begun:
        return {detail, std::format("task {}: attempt {}", what.task_id, what.attempt)};
    case kind::noticed:
        return {warning, about_task(what)};
    case kind::taken_back:
        return {error, about_task(what)};
    case kind::not_started:
        return {warning, std::format("task {}: {}; trying again in {}", what.task_id, what.error,
                                     format_duration(what.time))};
    case kind::ended_with_worker:
        return {info,
                std::format(
                    "task {}: {}, which also stopped the worker; returning the task to the queue",
                    what.task_id, what.error)};
    case kind::result_not_sent:
        return {
            warning,
            std::format("task {}: the broker has not confirmed its result, so the task is requeued",
                        what.task_id)};
    case kind::stop_asked:
        return {info, std::format("stopping: task {} {}", what.task_id, what.error)};
    case kind::delayed:
        return {detail, std::format("task {} is not due; it waits for {}", what.task_id,
                                    format_duration(what.time))};
    case kind::retried:
        return {warning, std::format("{}; attempt {} in {}", about_failure(what, where), what.count,
                                     format_duration(what.time))};
    case kind::kept:
        return {error,
                std::format("{}; moved to {}", about_failure(what, where), where.failed_queue)};
    case kind::batch_failed:
        return {warning, std::format("a batch of {} tasks failed: {}; running them one by one",
                                     what.count, what.error)};
    case kind::dropped:
        return {error, about_failure(what, where) + "; dropped"};
    case kind::not_kept:
        return {warning, about_failure(what, where) +
                             "; it could not be moved to another queue, so it is requeued"};
    case kind::runs_lost:
        return {detail,
                std::format("{}: {} of its attempts were interrupted",
                            what.task_id.empty() ? "a task" : "task " + what.task_id, what.count)};
    case kind::known_as_done:
        return {detail, std::format("task {}: redelivered, but already done", what.task_id)};
    case kind::runs_already:
        return {detail, std::format("task {}: redelivered while it is running", what.task_id)};
    case kind::acknowledged_later:
        return {detail,
                std::format("task {} is done; it will be acknowledged when it is redelivered",
                            what.task_id)};
    case kind::runs_again:
        return {warning, std::format("task {} is done, but its channel has closed, so it will be "
                                     "redelivered unless its queue was deleted",
                                     what.task_id)};
    case kind::queue_deleted:
        return {warning, std::format("task {} {}; its queue was deleted while it ran", what.task_id,
                                     what.count > 0 ? "has ended" : "was terminated")};
    case kind::killed_on_loss:
        return {info, std::format("terminating task {} because of --on-lost kill", what.task_id)};
    case kind::killed_unrecognizable:
        return {warning, std::format("terminating task {}: it has no message id, so "
                                     "its redelivery could not be recognized",
                                     what.task_id)};
    case kind::overdue:
    case kind::leased:
        return describe_long_run(what, where);
    case kind::lease_held:
        return {detail, std::format("a long task is held in '{}'", what.lease_queue)};
    case kind::lease_sole:
        return {detail, std::format("only '{}' has the task now", what.lease_queue)};
    case kind::lease_doubtful:
        return {detail,
                std::format("the broker may deliver the task in '{}' again", what.lease_queue)};
    case kind::lease_lost:
        return {warning,
                std::format("task {}: the worker could not renew its lease in time; the broker "
                            "delivers the task again",
                            what.task_id)};
    case kind::lease_left:
        return {warning, std::format("cannot delete queue '{}': {}", what.lease_queue, what.error)};
    case kind::breaker_opened:
        return {warning,
                std::format("{} failures in a row: the circuit breaker is open; trying one task{} "
                            "at a time, with pauses, until one succeeds",
                            what.count, from_queue(where))};
    case kind::breaker_closed:
        return {
            info,
            std::format("a task has succeeded: the circuit breaker is closed; taking tasks{} again",
                        from_queue(where))};
    }
    return {};
}

std::string describe_tasks(const std::vector<std::string>& ids) {
    if (ids.empty())
        return {};
    const std::size_t named = std::min(ids.size(), named_task_count_max);
    return std::format("{} task{} ({}{})", ids.size(), ids.size() == 1 ? "" : "s",
                       joined(std::span{ids}.first(named), ", "), ids.size() > named ? ", …" : "");
}

event_line describe(const scheduling::lifecycle_event& what, const worker_options& options,
                    std::string_view hosts) {
    using end = scheduling::lifecycle_event_kind;
    const std::string running = options.runs_commands() ? describe_tasks(what.running) : "";
    switch (what.kind) {
    case end::idle_for_long:
        return {event_level::detail,
                "no task for " +
                    format_duration(options.exit_when_idle.value_or(std::chrono::milliseconds{}))};
    case end::empty:
        return {event_level::detail, "the queue is empty"};
    case end::time_over:
        return {event_level::detail, "--max-time has expired"};
    case end::stopped:
        return {running.empty() ? event_level::silent : event_level::info,
                std::format("{}: shutting down; waiting for {}; a second signal terminates them",
                            name_of(what.signal), running)};
    case end::hurried:
        return {event_level::info,
                name_of(what.signal) + (running.empty() ? ": ending" : ": terminating " + running)};
    case end::drain_time_over:
        return {event_level::warning, "--drain-timeout has expired" +
                                          (running.empty() ? "" : ": terminating " + running)};
    case end::unread:
        return {event_level::warning,
                "stdout is not being read; returning the tasks with unread output to the queue"};
    case end::silent:
        return {event_level::warning, std::format("{} does not answer; exiting anyway", hosts)};
    case end::ask_if_empty:
    case end::abort_start:
    case end::die:
    case end::draining:
        break;
    }
    return {};
}

namespace {

namespace action = scheduling::action;

std::string text_of(const action::subscribe& request) {
    return std::format("start consumer {} on queue {}", request.consumer + 1, request.queue + 1);
}

std::string text_of(const action::cancel& request) {
    return std::format("cancel consumer {}", request.consumer + 1);
}

std::string text_of(const action::poll& request) {
    return std::format("poll queue {}", request.queue + 1);
}

std::string text_of(const action::fetch& request) {
    return request.is_probe
               ? std::format("probe queue {}", request.queue + 1)
               : std::format("fetch {} from queue {}", request.count, request.queue + 1);
}

std::string text_of(const action::drain& /*request*/) {
    return "take no more tasks";
}

std::string text_of(const action::run& request) {
    return std::format("run {} in slot {}", request.task, request.slot + 1);
}

std::string text_of(const action::terminate& request) {
    return std::format("terminate the run in slot {}", request.slot + 1);
}

std::string text_of(const action::publish& request) {
    switch (request.message.to) {
    case scheduling::destination::retry_queue:
        return std::format("copy {} to the retry queue of {}", request.task,
                           format_duration(request.message.retry_queue));
    case scheduling::destination::failed_queue:
        return std::format("copy {} to the failed queue", request.task);
    case scheduling::destination::next_queue:
        return std::format("publish task {} that {} has printed", request.message.position + 1,
                           request.task);
    case scheduling::destination::reply_queue:
        return std::format("reply to {}", request.task);
    case scheduling::destination::work_queue:
        break;
    }
    return std::format("copy {} to the end of its queue", request.task);
}

std::string text_of(const action::settle& request) {
    return std::format("{} {}", request.requeues ? "requeue" : "acknowledge", request.delivery);
}

std::string text_of(const action::forget& request) {
    return std::format("forget {}", request.delivery);
}

std::string text_of(const action::lease& request) {
    switch (request.operation) {
    case action::lease_operation::declare:
        return std::format("lease {}: declare", request.lease);
    case action::lease_operation::publish:
        return std::format("lease {}: publish", request.lease);
    case action::lease_operation::take_oldest:
        return std::format("lease {}: take the oldest", request.lease);
    case action::lease_operation::remove:
        break;
    }
    return std::format("lease {}: remove", request.lease);
}

std::string text_of(const action::delete_lease& request) {
    return std::format("delete queue '{}'", request.queue);
}

std::string text_of(const scheduling::task_event& /*event*/) {
    return {};
}

} // namespace

std::string describe(const scheduling::any_action& action) {
    return std::visit([](const auto& each) { return text_of(each); }, action);
}

} // namespace taskwire::tools::worker

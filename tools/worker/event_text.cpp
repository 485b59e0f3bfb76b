#include <worker/event_text.hpp>

#include <units/duration.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <string_view>
#include <variant>

namespace taskwire::tools::worker {

namespace {

using kind = scheduling::task_event::kind;

constexpr std::size_t named_task_count_max = 5;

std::string name_of(int signal) {
    const char* const name = ::sigabbrev_np(signal);
    return name != nullptr ? name : fmt::format("signal {}", signal);
}

event_line describe_failure(const scheduling::task_event& what, const event_context& where) {
    const std::string problem = fmt::format("task {} failed: {}", what.task, what.error);
    switch (what.what) {
    case kind::retried:
        return {event_level::warning, fmt::format("{}; attempt {} in {}", problem, what.count,
                                                  format_duration(what.time))};
    case kind::kept:
        return {event_level::error, fmt::format("{}; kept in {}", problem, where.failed_queue)};
    case kind::batch_failed:
        return {event_level::warning, fmt::format("a batch of {} tasks failed: {}; each runs alone",
                                                  what.count, what.error)};
    case kind::dropped:
        return {event_level::error, problem + "; dropped"};
    default:
        return {event_level::warning, problem + "; no copy of it could be kept, so it goes back"};
    }
}

event_line describe_long_run(const scheduling::task_event& what, const event_context& where) {
    const std::string problem =
        fmt::format("task {} has run for {}; the broker takes it back after {}", what.task,
                    format_duration(what.time), format_duration(where.ack_deadline));
    return {event_level::warning,
            problem + (what.what == kind::leased
                           ? ", so a queue of its own keeps it until it ends"
                           : ", and the run is lost. Without --must-exist a queue of its own would "
                             "keep it")};
}

event_line describe_lease(const scheduling::task_event& what) {
    switch (what.what) {
    case kind::lease_held:
        return {event_level::detail, fmt::format("a long task is kept in '{}'", what.queue)};
    case kind::lease_sole:
        return {event_level::detail, fmt::format("only '{}' has the task now", what.queue)};
    case kind::lease_doubtful:
        return {event_level::detail,
                fmt::format("the broker may deliver the task in '{}' again", what.queue)};
    case kind::lease_lost:
        return {event_level::warning,
                fmt::format("task {}: the worker could not renew its lease in time; the broker "
                            "delivers the task again",
                            what.task)};
    default:
        return {event_level::warning,
                fmt::format("cannot delete queue '{}': {}", what.queue, what.error)};
    }
}

/// Deliveries that come again, or will.
event_line describe_return(const scheduling::task_event& what) {
    switch (what.what) {
    case kind::runs_lost:
        return {event_level::detail,
                fmt::format("{}: {} of its runs ended without a result",
                            what.task.empty() ? "a task" : "task " + what.task, what.count)};
    case kind::known_as_done:
        return {event_level::detail,
                fmt::format("task {}: delivered again, but it is done", what.task)};
    case kind::runs_already:
        return {event_level::detail,
                fmt::format("task {}: delivered again while it runs", what.task)};
    case kind::acknowledged_later:
        return {event_level::detail,
                fmt::format("task {} is done; it is acknowledged when it is delivered again",
                            what.task)};
    case kind::runs_again:
        return {event_level::warning,
                fmt::format("task {} is done, but its channel has closed: it will be delivered "
                            "again",
                            what.task)};
    default:
        return {event_level::warning,
                fmt::format("task {} {}; its queue was deleted meanwhile", what.task,
                            what.count > 0 ? "has ended" : "was terminated")};
    }
}

} // namespace

event_line describe(const scheduling::task_event& what, const event_context& where) {
    switch (what.what) {
    case kind::over:
    case kind::written:
    case kind::printed:
    case kind::ack_lost:
    case kind::command_unusable: // the worker ends, and says why
        return {};
    case kind::begun:
        return {event_level::detail, fmt::format("task {}: attempt {}", what.task, what.attempt)};
    case kind::noticed:
        return {event_level::warning, fmt::format("task {}: {}", what.task, what.error)};
    case kind::taken_back:
        return {event_level::error,
                what.task.empty() ? what.error : fmt::format("task {}: {}", what.task, what.error)};
    case kind::not_started:
        return {event_level::warning, fmt::format("task {}: {}; trying again in {}", what.task,
                                                  what.error, format_duration(what.time))};
    case kind::ended_with_worker:
        return {event_level::info,
                fmt::format("task {}: {}, as the worker; handing it back", what.task, what.error)};
    case kind::stop_asked:
        return {event_level::info, fmt::format("ending: task {} {}", what.task, what.error)};
    case kind::delayed:
        return {event_level::detail, fmt::format("task {} is not due; it waits for {}", what.task,
                                                 format_duration(what.time))};
    case kind::retried:
    case kind::kept:
    case kind::dropped:
    case kind::batch_failed:
    case kind::not_kept:
        return describe_failure(what, where);
    case kind::runs_lost:
    case kind::known_as_done:
    case kind::runs_already:
    case kind::acknowledged_later:
    case kind::runs_again:
    case kind::queue_deleted:
        return describe_return(what);
    case kind::killed_on_loss:
        return {event_level::info,
                fmt::format("terminating task {}, as --on-lost says", what.task)};
    case kind::killed_unrecognizable:
        return {event_level::warning,
                fmt::format("terminating task {}: without a message id it cannot be known when it "
                            "is delivered again",
                            what.task)};
    case kind::overdue:
    case kind::leased:
        return describe_long_run(what, where);
    case kind::lease_held:
    case kind::lease_sole:
    case kind::lease_doubtful:
    case kind::lease_lost:
    case kind::lease_left:
        return describe_lease(what);
    case kind::breaker_opened:
        return {event_level::warning,
                fmt::format("{} failures in a row: taking no more tasks, but trying one now and "
                            "then until one succeeds",
                            what.count)};
    case kind::breaker_closed:
        return {event_level::info, "a task has succeeded: taking tasks again"};
    }
    return {};
}

std::string describe_tasks(const std::vector<std::string>& ids) {
    if (ids.empty())
        return {};
    const std::size_t named = std::min(ids.size(), named_task_count_max);
    return fmt::format(
        "{} task{} ({}{})", ids.size(), ids.size() == 1 ? "" : "s",
        fmt::join(ids.begin(), ids.begin() + static_cast<std::ptrdiff_t>(named), ", "),
        ids.size() > named ? ", …" : "");
}

event_line describe(const scheduling::shift_event& what, const worker_options& options,
                    std::string_view hosts) {
    using end = scheduling::shift_event::kind;
    const std::string running = options.command.empty() ? "" : describe_tasks(what.running);
    switch (what.what) {
    case end::idle_for_long:
        return {event_level::detail,
                "no task for " +
                    format_duration(options.exit_when_idle.value_or(std::chrono::milliseconds{}))};
    case end::empty:
        return {event_level::detail, "the queue is empty"};
    case end::time_over:
        return {event_level::detail, "--max-time is over"};
    case end::stopped:
        return {running.empty() ? event_level::silent : event_level::info,
                fmt::format("{}: no more tasks; waiting for {}; once more terminates them",
                            name_of(what.signal), running)};
    case end::hurried:
        return {event_level::info,
                name_of(what.signal) + (running.empty() ? ": ending" : ": terminating " + running)};
    case end::drain_time_over:
        return {event_level::warning,
                "--drain-timeout is over" + (running.empty() ? "" : ": terminating " + running)};
    case end::unread:
        return {event_level::warning,
                "nobody reads stdout: tasks whose output is unread go back to the queue"};
    case end::silent:
        return {event_level::warning,
                fmt::format("{} does not answer; ending all the same", hosts)};
    case end::ask_if_empty:
    case end::abort_start:
    case end::die:
    case end::draining:
        break;
    }
    return {};
}

namespace {

std::string text_of(const scheduling::order::run& what) {
    return fmt::format("run {} in slot {}", what.task, what.slot + 1);
}

std::string text_of(const scheduling::order::terminate& what) {
    return fmt::format("terminate {}", what.task);
}

std::string text_of(const scheduling::order::settle& what) {
    const bool is_ack = what.by == scheduling::order::settle::how::ack;
    return fmt::format("{} {}", is_ack ? "acknowledge" : "requeue", what.delivery);
}

std::string text_of(const scheduling::order::settle_row& what) {
    return fmt::format("acknowledge {} to {}", what.first, what.first + what.count - 1);
}

std::string text_of(const scheduling::order::look& what) {
    return fmt::format("ask on channel {} whether its queue is empty", what.channel + 1);
}

std::string text_of(const scheduling::order::forget& what) {
    return fmt::format("forget {}", what.delivery);
}

std::string text_of(const scheduling::order::copy& what) {
    switch (what.to) {
    case scheduling::order::copy_place::rung:
        return fmt::format("copy {} to the rung of {}", what.task, format_duration(what.rung));
    case scheduling::order::copy_place::failed_queue:
        return fmt::format("copy {} to the failed queue", what.task);
    case scheduling::order::copy_place::own_queue:
        break;
    }
    return fmt::format("copy {} to the end of its queue", what.task);
}

std::string text_of(const scheduling::order::drop_copy& what) {
    return fmt::format("await the copy of {} no longer", what.task);
}

std::string text_of(const scheduling::order::rest& what) {
    return fmt::format("rest channel {}", what.channel + 1);
}

std::string text_of(const scheduling::order::resume& what) {
    return fmt::format("resume channel {}", what.channel + 1);
}

std::string text_of(const scheduling::order::cancel& /*what*/) {
    return "take no more tasks";
}

std::string text_of(const scheduling::order::lease& what) {
    constexpr std::array<std::string_view, 4> steps{"declare", "publish", "take the oldest",
                                                    "remove"};
    return fmt::format("lease {}: {}", what.lease, steps[static_cast<std::size_t>(what.what)]);
}

std::string text_of(const scheduling::order::remove& what) {
    return fmt::format("delete queue '{}'", what.queue);
}

std::string text_of(const scheduling::order::tell& /*what*/) {
    return {};
}

} // namespace

std::string describe(const scheduling::any_order& what) {
    return std::visit([](const auto& each) { return text_of(each); }, what);
}

} // namespace taskwire::tools::worker

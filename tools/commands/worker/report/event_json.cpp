#include <commands/worker/report/event_json.hpp>

#include <common/console/journal.hpp>
#include <common/console/password_mask.hpp>

namespace taskwire::tools::worker {
namespace {

std::string_view name_of(scheduling::event_kind kind) {
    using enum scheduling::event_kind;
    switch (kind) {
    case over:
        return "over";
    case begun:
        return "begun";
    case printed:
        return "printed";
    case noticed:
        return "noticed";
    case batch_failed:
        return "batch_failed";
    case not_started:
        return "not_started";
    case ended_with_worker:
        return "ended_with_worker";
    case retried:
        return "retried";
    case kept:
        return "kept";
    case dropped:
        return "dropped";
    case not_kept:
        return "not_kept";
    case result_not_sent:
        return "result_not_sent";
    case stop_asked:
        return "stop_asked";
    case command_unusable:
        return "command_unusable";
    case runs_lost:
        return "runs_lost";
    case known_as_done:
        return "known_as_done";
    case runs_already:
        return "runs_already";
    case delayed:
        return "delayed";
    case taken_back:
        return "taken_back";
    case acknowledged_later:
        return "acknowledged_later";
    case runs_again:
        return "runs_again";
    case ack_lost:
        return "ack_lost";
    case queue_deleted:
        return "queue_deleted";
    case killed_on_loss:
        return "killed_on_loss";
    case killed_unrecognizable:
        return "killed_unrecognizable";
    case overdue:
        return "overdue";
    case leased:
        return "leased";
    case lease_held:
        return "lease_held";
    case lease_sole:
        return "lease_sole";
    case lease_doubtful:
        return "lease_doubtful";
    case lease_lost:
        return "lease_lost";
    case lease_left:
        return "lease_left";
    case breaker_opened:
        return "breaker_opened";
    case breaker_closed:
        return "breaker_closed";
    }
    return {};
}

/// Returns "" if `verbosity` suppresses lines of this level.
std::string_view name_of(event_level level, int verbosity) {
    switch (level) {
    case event_level::silent:
        return {};
    case event_level::detail:
        return verbosity > 0 ? "debug" : "";
    case event_level::info:
        return verbosity >= 0 ? "info" : "";
    case event_level::warning:
        return verbosity >= 0 ? "warning" : "";
    case event_level::error:
        return "error";
    }
    return {};
}

} // namespace

std::string event_json(const scheduling::task_event& what, const event_line& line,
                       std::string_view queue, int verbosity) {
    using enum scheduling::event_kind;
    const bool is_over = what.kind == over;
    const bool is_printed = what.kind == printed;
    const std::string_view level =
        is_printed
            ? "info"
            : name_of(is_over && !what.task_id.empty() ? event_level::info : line.level, verbosity);
    if (level.empty())
        return {};
    std::string record =
        log_record(level, name_of(what.kind))
            .text("task", what.task_id)
            .number("attempt", what.attempt, what.attempt > 0)
            .text("queue", mask_passwords(queue))
            .number("exit", what.exit_status.value_or(0), what.exit_status.has_value())
            .text(is_printed ? "message" : "error",
                  is_printed ? what.error : mask_passwords(what.error))
            .text("outcome", is_over ? scheduling::name_of(what.end.outcome) : "")
            .number("duration_ms", what.end.wall_time.count(), is_over)
            .number("retry_in_ms", what.time.count(), what.kind == retried)
            .text("message", mask_passwords(line.text))
            .text("remedy", mask_passwords(what.remedy))
            .line();
    return with_journal_priority(level, std::move(record));
}

} // namespace taskwire::tools::worker

#include <worker/event_json.hpp>

#include <fmt/chrono.h>
#include <nlohmann/json.hpp>

#include <chrono>
#include <ctime>

namespace taskwire::tools::worker {
namespace {

/// RFC 3339, in UTC.
std::string time_stamp() {
    const auto now = std::chrono::system_clock::now();
    const std::time_t seconds = std::chrono::system_clock::to_time_t(now);
    return fmt::format("{:%FT%T}.{:03}Z", fmt::gmtime(seconds),
                       now.time_since_epoch() / std::chrono::milliseconds{1} % 1000);
}

class log_record {
  public:
    log_record(std::string_view level, std::string_view event) {
        text("time", time_stamp()).text("level", level).text("event", event);
    }

    /// Leaves out what is empty.
    log_record& text(const char* name, std::string_view value) {
        if (!value.empty())
            fields_[name] = value;
        return *this;
    }
    log_record& number(const char* name, auto value, bool is_known) {
        if (is_known)
            fields_[name] = value;
        return *this;
    }
    /// In ASCII: nothing in it can drive a terminal.
    std::string line() const {
        return fields_.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace) + "\n";
    }

  private:
    nlohmann::ordered_json fields_;
};

/// In the order of task_event::kind.
constexpr auto event_names = std::to_array<std::string_view>({"over",
                                                              "begun",
                                                              "written",
                                                              "printed",
                                                              "noticed",
                                                              "batch_failed",
                                                              "not_started",
                                                              "ended_with_worker",
                                                              "retried",
                                                              "kept",
                                                              "dropped",
                                                              "not_kept",
                                                              "stop_asked",
                                                              "command_unusable",
                                                              "runs_lost",
                                                              "known_as_done",
                                                              "runs_already",
                                                              "delayed",
                                                              "taken_back",
                                                              "acknowledged_later",
                                                              "runs_again",
                                                              "ack_lost",
                                                              "queue_deleted",
                                                              "killed_on_loss",
                                                              "killed_unrecognizable",
                                                              "overdue",
                                                              "leased",
                                                              "lease_held",
                                                              "lease_sole",
                                                              "lease_doubtful",
                                                              "lease_lost",
                                                              "lease_left",
                                                              "breaker_opened",
                                                              "breaker_closed"});
static_assert(event_names.size() ==
              static_cast<std::size_t>(scheduling::task_event::kind::breaker_closed) + 1);

} // namespace

std::string message_json(std::string_view level, std::string_view text, std::string_view remedy) {
    return log_record(level, "message").text("message", text).text("remedy", remedy).line();
}

std::string event_json(const scheduling::task_event& what, const event_line& line,
                       std::string_view queue, int verbosity) {
    using enum scheduling::task_event::kind;
    constexpr std::array<std::string_view, 5> level_names{"", "debug", "info", "warning", "error"};
    const bool is_over = what.what == over;
    const bool is_printed = what.what == printed;
    const event_level level =
        (is_over && !what.task.empty()) || is_printed ? event_level::info : line.level;
    const event_level least = verbosity > 0                  ? event_level::detail
                              : verbosity == 0 || is_printed ? event_level::info
                                                             : event_level::error;
    if (level < least)
        return {};
    return log_record(level_names[static_cast<std::size_t>(level)],
                      event_names[static_cast<std::size_t>(what.what)])
        .text("task", what.task)
        .number("attempt", what.attempt, what.attempt > 0)
        .text("queue", queue)
        .number("exit", what.exit_status.value_or(0), what.exit_status.has_value())
        .text(is_printed ? "message" : "error", what.error)
        .text("outcome",
              is_over ? scheduling::task_fate_names[static_cast<std::size_t>(what.end.fate)] : "")
        .number("duration_ms", what.end.wall_time.count(), is_over)
        .number("retry_in_ms", what.time.count(), what.what == retried)
        .text("message", line.text)
        .text("remedy", what.remedy)
        .line();
}

} // namespace taskwire::tools::worker

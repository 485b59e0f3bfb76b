#pragma once

#include <string_view>

/// The names of the headers of a stored task; tools/docs/task-format.md describes their values.
/// Stored tasks have these headers, so the names never change.
namespace taskwire::detail::task_format {

/// The prefix of the headers that hold a task's state.
inline constexpr std::string_view task_header_prefix = "task-";

// Set by the producer.

/// Identifies a returned message to its publisher. It says nothing about the task.
inline constexpr std::string_view sequence_header = "taskwire-sequence";
/// The longest time for which the caller waits for the reply. It is a duration, so the clocks need
/// not agree. The name lacks the prefix `task-`, which would make a worker parse the task's state.
/// *Units*: milliseconds.
inline constexpr std::string_view call_timeout_header = "taskwire-call-timeout";
/// True if the body is a line without its newline, which a worker restores on a command's stdin.
inline constexpr std::string_view line_header = "taskwire-line";
inline constexpr std::string_view filename_header = "filename";
/// RabbitMQ reads additional routing keys from these two.
inline constexpr std::string_view cc_header = "CC";
inline constexpr std::string_view bcc_header = "BCC";
/// A W3C trace context, under the names that OpenTelemetry uses.
inline constexpr std::string_view trace_parent_header = "traceparent";
inline constexpr std::string_view trace_state_header = "tracestate";
inline constexpr std::string_view baggage_header = "baggage";

// Set by `schedule`.

/// The time of the run, as in 2027-03-28T01:00:00Z. The name lacks the prefix `task-`, so that
/// workers pass the header to their commands like a user's header.
inline constexpr std::string_view scheduled_at_header = "scheduled-at";

// Set on a delayed task.

/// The earliest start time. *Units*: milliseconds since 1970.
inline constexpr std::string_view not_before_header = "task-not-before";
/// The fields of a delay_note, in milliseconds. Like x-death, they are valid for one pass through a
/// retry queue. Workers of format 1 would not update them, so the names start with `x-death`, which
/// makes those workers drop them.
inline constexpr std::string_view due_in_header = "x-death-due-in";
inline constexpr std::string_view due_at_header = "x-death-due-at";

// Set when an attempt fails.

inline constexpr std::string_view attempt_header = "task-attempt";
inline constexpr std::string_view error_header = "task-error";
inline constexpr std::string_view exit_header = "task-exit";
inline constexpr std::string_view host_header = "task-host";
inline constexpr std::string_view failed_at_header = "task-failed-at";
inline constexpr std::string_view first_failed_at_header = "task-first-failed-at";
inline constexpr std::string_view queue_header = "task-queue";
inline constexpr std::string_view history_header = "task-history";
inline constexpr std::string_view stderr_header = "task-stderr";
/// True in the failed queue if the task's `reply_to` gets the failure as its reply.
inline constexpr std::string_view replied_header = "task-replied";

// Set on other copies of a task.

inline constexpr std::string_view exchange_header = "task-exchange";
inline constexpr std::string_view routing_key_header = "task-routing-key";
/// On the copy of a dead letter, the queues that its x-death named, the latest first.
inline constexpr std::string_view source_queues_header = "task-source-queues";
inline constexpr std::string_view crashes_header = "task-crashes";
inline constexpr std::string_view redelivered_header = "task-redelivered";
/// Also the prefix of every other header of a lease.
inline constexpr std::string_view lease_header = "task-lease";
inline constexpr std::string_view lease_turn_header = "task-lease-turn";
/// The markers of the last few runs of `failed` that published the task, newest first.
inline constexpr std::string_view seen_by_header = "task-seen-by";

// Set on a reply, besides call_error_header. The names lack the prefix `task-`, because a worker
// may consume a reply as a new task.

inline constexpr std::string_view reply_task_id_header = "reply-task-id";
inline constexpr std::string_view reply_status_header = "reply-status";
inline constexpr std::string_view reply_attempt_header = "reply-attempt";
inline constexpr std::string_view reply_stderr_header = "reply-stderr";

/// Set by RabbitMQ.
namespace broker_headers {

inline constexpr std::string_view death = "x-death";
inline constexpr std::string_view first_death_prefix = "x-first-death-";
inline constexpr std::string_view last_death_prefix = "x-last-death-";
inline constexpr std::string_view delivery_count = "x-delivery-count";
inline constexpr std::string_view acquired_count = "x-acquired-count";

} // namespace broker_headers

} // namespace taskwire::detail::task_format

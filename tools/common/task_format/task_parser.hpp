#pragma once

#include <common/task_format/crash_marks.hpp>
#include <common/task_format/format.hpp>

#include <taskwire/message.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Reads a task's state from its headers. Any publisher can set them, so a missing header or a
/// value of the wrong type yields a default. *Lifetimes*: returned views refer to the argument.
namespace taskwire::tools {

/// True if the task has any `task-*` header.
bool has_task_header(const delivery& task);

/// A quorum queue counts crashes in `x-delivery-count` and `x-acquired-count`. Both counts restart
/// at 0 for a copy of the task, so a copy carries the earlier crashes in `task-crashes`.
crash_marks crash_marks_of(const delivery& task);

/// True if the task may have been started before, even if the broker sees its copy as new.
bool is_redelivered(const delivery& task);

/// True if the sender has marked the body as a line; see line_header.
bool is_line(const delivery& task);

/// True if the task's caller has been told of its failure; see replied_header.
bool was_replied(const delivery& task);

/// The lease queue that the task has returned from, or that its copy waits in; "" if none.
std::string_view lease_of(const delivery& task);
/// The `task-lease-turn` of a task's copy in a lease queue, which grows with each renewal.
std::uint64_t lease_turn_of(const delivery& task);

/// True if the task has come from a retry queue.
bool has_waited(const delivery& task);

/// The time at which a copy that has replaced a task in its queue expires. The copy needs this
/// header because its `expiration` holds only the time that was left. Like all x-death headers,
/// this header is dropped from later copies.
inline constexpr std::string_view wait_end_header = "x-death-leaves-at";

/// When a task that was read from a retry queue should leave that queue; nothing if the message
/// does not show the time. For a retry, the result is up to a second late. For a delayed task, the
/// result may be before the task is due: a worker then postpones the task again.
/// *Units*: since 1970.
std::optional<std::chrono::milliseconds> end_of_wait(const delivery& task);

/// When the task was published, became due or came back from a retry queue, whichever is last;
/// nothing if the message does not show that. Only taskwire's own ids and delays are more precise
/// than a second.
/// *Units*: since 1970.
std::optional<std::chrono::milliseconds> ready_since(const delivery& task);

/// The longest time for which the task's caller waits for the reply; nothing if that is unknown.
std::optional<std::chrono::milliseconds> call_timeout_of(const delivery& task);

/// The error that a worker recorded for the previous attempt.
std::optional<std::string_view> previous_error_of(const delivery& task);

/// The end of the year 9999. Larger timestamps are not dates: some senders count nanoseconds.
inline constexpr std::uint64_t date_max_s = 253'402'300'799;

/// The last failure of a task.
struct failure_record {
    std::string error = {};                     // one line; "" if unknown
    std::uint64_t failed_at_s = 0;              // since 1970; 0 if unknown
    std::optional<std::uint64_t> attempts = {}; // empty if no worker recorded an attempt
    std::optional<int> exit_status = {};        // as a shell would report it in $?
};

/// Reads the failure from the headers that a worker added, or from `x-death` if those headers name
/// no error.
failure_record failure_of(const delivery& task);

bool was_dead_lettered(const delivery& task);

/// The delivery count of a dead letter; 0 for other messages. Where dead letters keep their count,
/// it includes the failed deliveries in the source queue.
std::uint64_t dead_letter_count_of(const delivery& task);
/// The count of an ordinary dead letter, which its consumer has rejected at the first delivery.
inline constexpr std::uint64_t rejection_count = 1;

/// An entry of `x-death`.
struct death_record {
    std::string queue;
    std::string reason;
    std::optional<task_origin> origin; // how the message had reached that queue
};

/// The latest comes first.
std::vector<death_record> deaths_of(const delivery& task);

/// What a copy has saved in source_queues_header.
std::vector<std::string> noted_source_queues_of(const delivery& task);

/// The queue in which the task failed; "" if no worker recorded it. Several work queues can share
/// one failed queue.
std::string source_queue_of(const delivery& task);

/// The value of seen_by_header; "" if there is none.
std::string_view seen_by_of(table_view headers);

} // namespace taskwire::tools

#pragma once

#include <taskwire/detail/task_format/delay.hpp>
#include <taskwire/detail/task_format/message_copy.hpp>
#include <taskwire/message.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::detail::task_format {

/// Where a task was first published. Its copies arrive through the default exchange.
struct task_origin {
    std::string exchange = {};
    std::string routing_key = {};
};

/// Where the task was first published.
task_origin origin_of(const delivery& task);
/// What a copy has saved in exchange_header and routing_key_header.
std::optional<task_origin> noted_origin_of(const delivery& task);

/// A counter among a task's headers, or 0 if it is absent or invalid.
std::uint64_t count_in(table_view headers, std::string_view name);
/// The number of this attempt: one more than the number of failed attempts. A crash does not count
/// as an attempt, so the run after it has the same number.
std::uint64_t attempt_of(const spec::basic::properties& properties);

/// The error of a task that `taskwire cancel` has moved to the failed queue.
inline constexpr std::string_view cancelled_error = "cancelled";

/// Why and where an attempt failed, for the headers of the task's copy.
struct failure_note {
    std::uint64_t attempt = 1;
    std::string error = {};              // one line; its first word is the reason
    std::optional<int> exit_status = {}; // as in a shell: 128 + the signal's number
    std::string host = {};
    std::uint64_t failed_at_s = 0; // since 1970
    std::string queue = {};        // that the task was taken from
    task_origin origin = {};
    std::string stderr_tail = {};
    /// The time until the next attempt. Empty if the task goes to the failed queue.
    std::optional<std::chrono::milliseconds> retry_in = {};
    std::uint64_t crashes = 0; // see crash_marks
    bool is_redelivered = false;
    bool is_replied = false; // a final failure is sent to the task's `reply_to`
};

/// The state of a task that is handed back to its queue, for the headers of its copy.
struct requeue_note {
    std::uint64_t crashes = 0; // see crash_marks
    /// How long its command ran. Empty if the command never started.
    std::optional<std::chrono::milliseconds> ran_for = {};
    task_origin origin = {};
};

/// The message_copy of a task: for the failed queue, for a retry queue, or for the tail of the
/// task's own queue.
///
/// | | failed queue | retry queue | own queue |
/// |---|---|---|---|
/// | expiration | dropped | the time until the next attempt | reduced by the command's run time |
/// | headers of an earlier failure | replaced, except for the first time | the same | kept |
/// | `task-history`, one line per failure | the last ten | the same | kept |
/// | end of stderr, `task-replied` | set | dropped | dropped |
/// | `task-crashes` | dropped, so that a retried task runs | set | set |
/// | `task-redelivered` | dropped | set if an earlier run may still be in progress | set |
/// | first exchange and routing key | kept, or set | the same | the same |
/// *Lifetimes*: as for message_copy.
class task_copy {
  public:
    /// `id` is used if the task has no message_id; `login` is the user who publishes the copy.
    task_copy(const spec::basic::properties& original, const failure_note& note,
              std::string_view id, std::string_view login);
    task_copy(const spec::basic::properties& original, const requeue_note& note,
              std::string_view id, std::string_view login);

    /// Turns this into the copy for a lease queue: adds the queue's name and the turn number, and
    /// removes the expiration, because the task has started in time.
    void put_on_lease(std::string_view queue, std::uint64_t turn);

    /// Makes it a delayed task, as --delay does. *Units*: milliseconds since 1970.
    void delay_until(std::int64_t not_before_ms);
    void note_delay(const std::optional<delay_note>& note);

    const message_copy& message() const { return copy_; }
    spec::basic::properties properties() const { return copy_.properties(); }

    /// Call it if the properties do not fit into a frame. Each call removes the least important of
    /// the worker's remaining headers, never one of the sender's. The attempt and crash counts are
    /// kept unless the copy is for the failed queue. Returns false if nothing is left to remove.
    bool shrink();

  private:
    void add_history(const failure_note& note);

    void remove_generated_id();

    message_copy copy_;
    bool is_for_failed_queue_ = false;
    bool has_generated_id_ = false;
    int shrink_count_ = 0;
};

} // namespace taskwire::detail::task_format

#pragma once

#include <broker/message_copy.hpp>
#include <scheduler/delay.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::worker {

/// Where a task was published: a copy comes through the default exchange.
struct task_origin {
    std::string exchange = {};
    std::string routing_key = {};
};

/// Why and where a task failed: the facts that its copy adds.
struct failure_note {
    std::uint64_t attempt = 1;
    std::string error = {};              // one line; its first word is the reason
    std::optional<int> exit_status = {}; // as in a shell: 128 + the signal's number
    std::string host = {};
    std::uint64_t failed_at_s = 0; // since 1970
    std::string queue = {};        // that it was taken from
    task_origin origin = {};
    std::string stderr_tail = {};
    /// Until the next attempt; nothing: the task is for the failed queue.
    std::optional<std::chrono::milliseconds> retry_in = {};
    std::uint64_t lost_runs = 0; // see lost_run_marks
    bool is_again = false;       // see is_redelivered()
};

/// What a task that goes back to its queue takes along.
struct requeue_note {
    std::uint64_t lost_runs = 0; // see lost_run_marks
    /// Since its command began; nothing if that never happened.
    std::optional<std::chrono::milliseconds> ran_for = {};
    task_origin origin = {};
};

/// The message_copy of a task: for the failed queue, for a rung where it waits for its next
/// attempt, or for the tail of its own queue.
///
/// | | for the failed queue | for a rung | for its own queue |
/// |---|---|---|---|
/// | expiration | dropped | until the next attempt | less the time that the command ran |
/// | notes of an earlier failure | replaced, but for its time | the same | kept |
/// | `task-history`, a line for each failure | the last ten | the same | kept |
/// | end of stderr | set | dropped | dropped |
/// | lost runs (`task-crashes`) | dropped: who moves the task back wants it to run | set | set |
/// | `task-redelivered` | dropped | set if another run may go on, with copies of its own | set |
/// | first exchange and routing key | kept, or set | the same | the same |
/// *Lifetimes*: as a message_copy.
class task_copy {
  public:
    /// `id` is for a task that has no message_id; `login` is the user we publish as.
    task_copy(const spec::basic::properties& original, const failure_note& note,
              std::string_view id, std::string_view login);
    task_copy(const spec::basic::properties& original, const requeue_note& note,
              std::string_view id, std::string_view login);

    /// Makes it a copy for a lease: it names the lease's queue and the number of the turn, and does
    /// not expire, because the task has begun in time.
    void put_on_lease(std::string_view queue, std::uint64_t turn);

    void note_delay(const std::optional<delay_note>& note);

    const message_copy& message() const { return copy_; }
    spec::basic::properties properties() const { return copy_.properties(); }

    /// For a copy whose properties do not fit into a frame: removes the least important of the
    /// worker's headers that are left, and never one of the task's own. The counts of attempts and
    /// crashes stay unless the copy is for the failed queue. Returns false if nothing more can go.
    bool shrink();

  private:
    void add_history(const failure_note& note);

    void remove_generated_id();

    message_copy copy_;
    bool is_for_failed_queue_ = false;
    bool has_generated_id_ = false;
    int shrink_count_ = 0;
};

} // namespace taskwire::tools::worker

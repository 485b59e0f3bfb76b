#pragma once

#include <commands/producer/spool.hpp>
#include <commands/producer/tracked_task.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools::producer {

enum class result_order {
    none, // no results are awaited
    arrival,
    input,
};

/// Tracks each task until it is settled, and passes the settled tasks to a sink in input order. A
/// task is settled by the outcome of its publish or, with --wait, once its result is printed or
/// missing. A task that only awaits its result takes 16 bytes of memory; its other data is in a
/// spool.
///
/// With --wait, a task whose outcome is unknown is *overdue*: nothing waits for its reply, but a
/// reply that comes is accepted, and stands in for the confirm.
/// *Thread safety*: none.
class task_ledger {
  public:
    struct result {
        tracked_task task;
        std::string headers; // the reply's headers, as an encoded AMQP table
        std::string output;
    };
    /// Receives every task once, in input order. `is_done` is true if the task was confirmed or,
    /// with --wait, if its result was printed.
    using sink = std::function<void(const tracked_task& task, bool is_done)>;

    task_ledger(result_order order, sink on_settled, spool store = spool())
        : order_(order), on_settled_(std::move(on_settled)), spool_(std::move(store)) {}

    /// Adds the next task. The caller must number the tasks from 1, without gaps.
    void add(tracked_task&& task);
    /// Records the outcome of a task's publish; later outcomes for the same task are ignored. If
    /// the outcome is not `confirmed`, the ledger stops waiting for the task's reply.
    void on_outcome(std::uint64_t number, task_outcome outcome);
    /// Gives all outstanding tasks the outcome `unknown`.
    void abandon_outcomes();

    /// Returns the task with this number if it has no outcome yet, and null otherwise.
    const tracked_task* find_outstanding(std::uint64_t number) const;
    std::uint64_t outstanding() const { return outstanding_; }
    std::uint64_t outstanding_bytes() const { return outstanding_bytes_; }
    std::uint64_t added_count() const { return first_number_ - 1 + entries_.size(); }
    const task_counts& counts() const { return counts_; }

    /// Stores the reply to a task. Returns false if the task awaits no reply, as when a reply has
    /// already arrived, or if it is too late to print the result in input order.
    bool on_reply(std::uint64_t number, std::string_view headers, std::string_view output);

    /// Returns the next result to print. Call on_printed() once the result is written to stdout.
    std::optional<result> next_result();
    /// Settles a task whose result was printed. Returns false if abandon_results() came first.
    bool on_printed(std::uint64_t number);

    /// Marks the tasks that still await a reply as missing. Results that have already arrived can
    /// still be printed.
    void stop_waiting();
    /// Settles all tasks. A result that has not been printed counts as missing.
    void abandon_results();

    /// Reads a task from the spool. The task's result must be awaited, or not yet printed.
    tracked_task task(std::uint64_t number) const;
    /// Tests the tasks that await a reply, in input order, until one matches.
    bool any_awaited(const std::function<bool(const tracked_task&)>& matches) const;
    bool is_awaited_up_to(std::uint64_t number) const;
    /// True if nothing is left to wait for. Overdue tasks remain until stop_waiting().
    bool is_settled() const { return awaited_count_ == 0 && arrived_count_ == 0; }
    /// How many tasks count as confirmed only because their replies have arrived.
    std::uint64_t confirmed_by_reply_count() const { return confirmed_by_reply_count_; }
    std::uint64_t awaited_count() const { return awaited_count_; }
    std::uint64_t missing_count() const { return missing_count_; }
    /// The first task whose result is missing.
    const std::optional<tracked_task>& first_missing() const { return first_missing_; }
    std::error_code fault() const { return spool_.fault(); }

  private:
    enum class stage : std::uint8_t { awaited, overdue, arrived, done, unconfirmed, missing };
    struct entry {
        spool::position task_at = 0;
        spool::position result_at : 56 = 0;
        stage state : 8 = stage::awaited;
    };

    struct sent_task {
        tracked_task task;
        bool has_outcome = false;
        bool has_reply = false;
    };

    void count(const tracked_task& task, task_outcome outcome);
    entry* find(std::uint64_t number, stage state);
    void revive(std::uint64_t number);
    void change_all(stage from, stage to);
    bool must_keep_first();
    void settle();
    void pass_on(const tracked_task& first);

    result_order order_;
    sink on_settled_;
    spool spool_;
    std::deque<entry> entries_;
    std::uint64_t first_number_ = 1; // the task number of entries_.front()
    std::deque<sent_task> window_;   // the oldest task without an outcome, and all later tasks
    std::uint64_t outstanding_ = 0;
    std::uint64_t outstanding_bytes_ = 0;
    task_counts counts_;
    std::uint64_t next_in_order_ = 1;    // the next task to print, with --keep-order
    std::deque<std::uint64_t> arrivals_; // the tasks to print, without --keep-order
    std::uint64_t awaited_count_ = 0;
    std::uint64_t arrived_count_ = 0;
    std::uint64_t missing_count_ = 0;
    std::uint64_t confirmed_by_reply_count_ = 0;
    std::uint64_t last_in_order_ = 0; // the last task that was printed, with --keep-order
    /// The spool's end when an overdue task started to keep later tasks in the ledger.
    std::optional<spool::position> held_from_;
    std::optional<tracked_task> first_missing_;
};

} // namespace taskwire::tools::producer

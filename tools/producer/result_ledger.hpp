#pragma once

#include <producer/spool.hpp>
#include <producer/tracker.hpp>

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

namespace taskwire::tools::producer {

/// Matches the replies of --wait to their tasks, and decides which result is printed next. A task
/// takes 16 bytes of memory until it and all before it are settled; the rest is in a spool.
/// *Thread safety*: none.
class result_ledger {
  public:
    struct result {
        tracked_task task;
        std::string headers; // of the reply, encoded
        std::string output;
    };
    /// Gets every task once, in input order. `has_result`: its result has been printed.
    using sink = std::function<void(const tracked_task& task, bool has_result)>;

    result_ledger(bool keeps_order, sink on_settled, spool store = spool())
        : keeps_order_(keeps_order), on_settled_(std::move(on_settled)), spool_(std::move(store)) {}

    /// Tasks are numbered from 1, without gaps.
    void add(const tracked_task& task);
    /// The broker has not confirmed the task, so no reply is awaited.
    void on_unconfirmed(std::uint64_t number);
    /// Returns false if no reply is awaited for that number: the first one wins.
    bool on_reply(std::uint64_t number, std::string_view headers, std::string_view output);

    /// on_printed() must follow, once the reader has it.
    std::optional<result> next_result();
    /// Returns false if the result has been abandoned meanwhile.
    bool on_printed(std::uint64_t number);

    /// Awaits no more replies. The results that have arrived can still be printed.
    void stop_waiting();
    /// Settles all tasks. A result that has not been printed counts as missing.
    void abandon();

    /// The task must not be settled.
    tracked_task task(std::uint64_t number) const;
    bool is_settled() const { return entries_.empty(); }
    std::uint64_t awaited_count() const { return awaited_count_; }
    std::uint64_t missing_count() const { return missing_count_; }
    /// The first task whose result is missing.
    const std::optional<tracked_task>& first_missing() const { return first_missing_; }
    std::error_code fault() const { return spool_.fault(); }

  private:
    enum class stage : std::uint8_t { awaited, arrived, printed, unconfirmed, missing };
    struct entry {
        spool::position task_at = 0;
        spool::position result_at : 56 = 0;
        stage state : 8 = stage::awaited;
    };

    entry* find(std::uint64_t number, stage state);
    void mark_missing(stage state);
    void settle();

    bool keeps_order_;
    sink on_settled_;
    spool spool_;
    std::deque<entry> entries_;
    std::uint64_t first_number_ = 1;     // of entries_
    std::uint64_t next_in_order_ = 1;    // to print, with --keep-order
    std::deque<std::uint64_t> arrivals_; // to print, without it
    std::uint64_t awaited_count_ = 0;
    std::uint64_t missing_count_ = 0;
    std::optional<tracked_task> first_missing_;
};

} // namespace taskwire::tools::producer

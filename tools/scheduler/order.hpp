#pragma once

#include <scheduler/run_result.hpp>
#include <scheduler/task_event.hpp>
#include <scheduler/task_facts.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

/// What a desk wants to be done.
namespace taskwire::tools::scheduling::order {

/// Run a task's command; desk::ended must follow. The slot's number begins at 0.
struct run {
    delivery_number task = 0;
    std::size_t slot = 0;
    std::uint64_t lost_runs = 0;
    bool is_again = false;                   // it may have begun to run before
    std::vector<delivery_number> batch = {}; // further tasks for the same command
};
/// Terminate the command of a task; desk::ended must follow, whatever it says.
struct terminate {
    delivery_number task = 0;
};

/// Settle a delivery.
struct settle {
    enum class how { ack, requeue };
    delivery_number delivery = 0;
    how by = how::ack;
    bool is_answered = false; // desk::settled must follow
    /// desk::proven must follow: when the channel has answered a later method, or has closed.
    bool is_proven = false;
};
/// Acknowledge and forget so many deliveries of one channel, whose numbers follow each other.
struct settle_row {
    delivery_number first = 0;
    std::size_t count = 0;
};

/// Neither the delivery nor its message is needed any longer.
struct forget {
    delivery_number delivery = 0;
};

enum class copy_place { rung, failed_queue, own_queue };
/// Publish a copy of a task; desk::copied must follow.
struct copy {
    delivery_number task = 0;
    copy_place to = copy_place::own_queue;
    std::chrono::milliseconds rung{0};
    bool is_vital = false; // no other queue will do instead of this rung
    std::uint64_t lost_runs = 0;
    /// Until the next attempt, if it has failed and there is one.
    std::optional<std::chrono::milliseconds> retry_in = {};
    /// Its command has run for so long; nothing: it has not begun.
    std::optional<std::chrono::milliseconds> ran_for = {};
    /// What the copy tells of, if the task has failed.
    std::optional<run_result> failure = {};
    std::optional<delay_note> delay = {};
};
/// Nobody waits for the copy any longer.
struct drop_copy {
    delivery_number task = 0;
};

/// Take no tasks from a channel, until `resume`. `is_full`: its prefetch is used up. Both may be
/// repeated.
struct rest {
    std::size_t channel = 0;
    bool is_full = false;
};
struct resume {
    std::size_t channel = 0;
    std::size_t prefetch_count = 1;
};

/// Ask on a channel whether its queue is empty; desk::looked must follow.
struct look {
    std::size_t channel = 0;
};
/// Take no more tasks from any channel; those in flight still come.
struct cancel {};

/// A step of a lease, by its number; desk::leased must follow.
struct lease {
    enum class step { declare, publish, take_oldest, remove };
    std::uint64_t lease = 0;
    delivery_number task = 0;
    step what = step::declare;
    std::string queue = {};
    std::uint64_t turn = 0;             // of the copy; to take: acknowledge it up to this turn
    std::vector<std::string> left = {}; // to remove
    std::uint64_t lost_runs = 0;
    std::optional<std::chrono::milliseconds> ran_for = {};
    std::optional<delay_note> delay = {};
};
/// Delete the queue of a lease that is over; desk::removed must follow.
struct remove {
    std::string queue = {};
};

struct tell {
    task_event what = {};
};

} // namespace taskwire::tools::scheduling::order

namespace taskwire::tools::scheduling {

using any_order =
    std::variant<order::run, order::terminate, order::settle, order::forget, order::copy,
                 order::drop_copy, order::rest, order::resume, order::cancel, order::lease,
                 order::remove, order::tell, order::look, order::settle_row>;

} // namespace taskwire::tools::scheduling

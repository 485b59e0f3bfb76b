#pragma once

#include <scheduler/copy_attempts.hpp>
#include <scheduler/order.hpp>
#include <scheduler/run_result.hpp>
#include <scheduler/task_event.hpp>
#include <scheduler/task_facts.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::scheduling {

/// A task that is done, and may come again.
struct finished_task {
    task_identity identity = {};
    std::string id = {};
};

/// What it takes to settle a delivery.
struct claim {
    std::size_t channel = 0;
    delivery_number delivery = 0;
    time_point since = {};
    bool is_told = false; // that the broker will take the task back
};

/// A task in hand, from its delivery until it is settled.
struct held_task {
    enum class stage {
        early,     // it must not begin yet; here, or on its way to a rung
        waiting,   // for a slot
        running,   // has a slot
        copying,   // the same; it has failed, and its copy is on its way
        returning, // to its queue, as a copy
    };
    static constexpr std::size_t stage_count = 5;

    delivery_number number = 0;
    task_facts facts = {};
    stage is = stage::early;
    std::size_t channel = 0; // that has brought it
    time_point waits_since = {};

    // who settles it: its delivery, once that is replaced a lease, or nobody
    std::optional<claim> settled_by = {};
    std::uint64_t lease = 0; // its number; 0: none
    /// The acknowledgement of the delivery that the lease replaces may be lost. Then the broker
    /// delivers that again, and the task, which is not done yet, must not run a second time.
    bool may_come_again = false;
    std::optional<std::size_t> resting_channel = {}; // that takes no task while the lease keeps it

    std::uint64_t lost_runs = 0; // before this one
    bool must_be_noted = false;  // see lost_run_count
    bool is_overtaken = false;   // only this worker knows that count: see overtaken_tasks

    std::size_t slot = 0;
    /// While its command runs: the task for which desk::ended will follow, the first of its batch.
    delivery_number run_of = 0;
    bool leads_batch = false;
    bool is_terminated = false; // its command was told to end
    std::optional<time_point> begun_at = {};
    std::optional<task_fate> abandoned_as = {};
    run_result result = {};
    std::chrono::milliseconds pause{0}; // before its command is started again
    /// Early: when it is due. Running: when it is started again, or surely was not stopped with the
    /// worker.
    time_point wakes_at = never;

    order::copy copy = {}; // the present one
    copy_attempts attempts = {};

    std::size_t queue() const { return facts.identity.queue; }
    bool has_command() const { return run_of != 0; }
    /// The channel that takes no other task in its place; none if nobody settles it.
    std::optional<std::size_t> bound_channel() const {
        return settled_by ? settled_by->channel : resting_channel;
    }
    bool is_leased() const { return lease != 0 && !settled_by; }
    /// Since its command began; nothing if that never happened.
    std::optional<std::chrono::milliseconds> ran_for(time_point now) const {
        if (!begun_at)
            return std::nullopt;
        return std::chrono::ceil<std::chrono::milliseconds>(now - *begun_at);
    }
    bool has_slot() const { return is == stage::running || is == stage::copying; }
};

} // namespace taskwire::tools::scheduling

#pragma once

#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

/// Tasks that must not begin before a time. Such a task waits in the rungs of its queue, one after
/// the other, and each time that it comes back a worker looks how long it still has to wait. So no
/// time is too long or too odd, and the rungs need not be agreed upon.
namespace taskwire::tools {

/// The header with that time. *Units*: milliseconds since 1970.
inline constexpr std::string_view not_before_header = "task-not-before";

/// The times of these rungs, the shortest first. They are always the same, because a producer does
/// not know the --retry of the workers.
const std::vector<std::chrono::milliseconds>& delay_rungs();

/// The times of all rungs of a queue whose failed tasks wait for `retries`, the shortest first.
std::vector<std::chrono::milliseconds>
with_delay_rungs(std::vector<std::chrono::milliseconds> retries);

/// What a task needs that is due in `left`.
struct delay_step {
    enum class kind {
        none,  // it is due
        pause, // for `time`, outside of a rung: it is shorter than all of them
        rung,  // that of `time`
    };
    kind what = kind::none;
    std::chrono::milliseconds time{0};

    friend bool operator==(const delay_step&, const delay_step&) = default;
};

/// The longest rung that brings the task back in time.
delay_step next_delay_step(std::chrono::milliseconds left);

/// What a task of --delay tells besides its time, so that a wrong clock does no harm.
struct delay_note {
    /// What is left of its delay when it leaves the queue that it was put into. Only the times of
    /// rungs were taken off: nobody knows how long it has waited for workers.
    std::chrono::milliseconds due_in{0};
    /// By the broker's clock, since 1970; not before its true time.
    std::optional<std::chrono::milliseconds> due_at = {};

    /// For the copy that goes into this rung.
    delay_note after(std::chrono::milliseconds rung) const {
        return {due_in > rung ? due_in - rung : std::chrono::milliseconds{0}, due_at};
    }
    friend bool operator==(const delay_note&, const delay_note&) = default;
};

/// Its headers, in milliseconds. They hold for one way through a rung, as x-death does; and by
/// these names workers of format 1, who would not renew them, leave them out of their copies.
inline constexpr std::string_view due_in_header = "x-death-due-in";
inline constexpr std::string_view due_at_header = "x-death-due-at";

/// The rung that a task has come from, as x-death tells it.
struct rung_exit {
    std::chrono::milliseconds rung{0};
    std::chrono::seconds at{0}; // by the broker's clock, since 1970
};

/// How long a task must still wait.
struct delay_left {
    std::chrono::milliseconds time{0}; // not above 0: it is due
    /// Until somebody must look at it again, if it may be due earlier.
    std::chrono::milliseconds step_max = std::chrono::milliseconds::max();
    std::optional<delay_note> note = {}; // for its copies

    bool may_be_over() const { return step_max <= time; }
};

/// Clocks that differ by no more are taken to be right. A broker that is down keeps tasks in their
/// rungs for longer, which looks like a wrong clock: a restart must fit in.
inline constexpr std::chrono::minutes clock_tolerance{5};

/// `by_clock`: from now, by the worker's clock, until the task's time, by its producer's.
delay_left reckon_delay(std::chrono::milliseconds by_clock, std::optional<delay_note> note,
                        const std::optional<rung_exit>& from);

} // namespace taskwire::tools

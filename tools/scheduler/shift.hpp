#pragma once

#include <scheduler/desk.hpp>
#include <scheduler/end_status.hpp>
#include <scheduler/idle_watch.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::scheduling {

/// The ends of a shift that were asked for, besides desk_options::task_count_max.
struct shift_options {
    bool ends_when_empty = false;
    std::optional<std::chrono::milliseconds> idle_time_max = {};
    std::optional<std::chrono::milliseconds> time_max = {};
    /// From when the shift drains the desk until it terminates what still runs.
    std::optional<std::chrono::milliseconds> drain_time_max = {};
};

/// What a shift wants to be done, or has to tell.
struct shift_event {
    enum class kind {
        // to be done
        ask_if_empty, // shift::on_answer must follow
        abort_start,  // stop waiting for the broker or its queue
        die,          // of `signal`, at once; the closed connection gives the tasks back

        // to be told
        draining,
        idle_for_long,
        empty,
        time_over,
        stopped,         // by `signal`; it waits for those that are `running`
        hurried,         // by a second `signal`; it terminates them
        drain_time_over, // it terminates them
        unread,          // the same, because nobody reads stdout
        silent,          // the broker; what that has not settled, it delivers again
    };
    kind what = kind::draining;
    int signal = 0;
    std::vector<std::string> running = {}; // the ids of tasks
};

/// How far the reader of a worker's stdout has come, in bytes.
struct reader_state {
    std::uint64_t taken = 0;
    std::uint64_t pending = 0;
};

/// A worker's run from its start to its exit status: the machine that decides when its desk drains,
/// when it terminates commands, and how long the end may take. It has no I/O and no clock. After
/// each input its owner takes its events, then the desk's orders, and calls on_deadline() in time.
///
/// The first signal stops the desk, the second terminates its commands, the third ends the process.
/// After a stop neither a broker that is silent nor a reader who takes nothing holds up the end.
/// *Lifetimes*: the desk is borrowed. *Thread safety*: none.
class shift {
  public:
    enum class phase { starting, working, closing };

    /// How long a worker that was stopped waits for a reader who takes nothing.
    static constexpr std::chrono::seconds reader_time_max{3};
    /// From the end of its last task until the broker has answered all. A task that goes back may
    /// need 5 s.
    static constexpr std::chrono::seconds settle_time_max{8};
    /// A time_max of 0 means: start, then stop at once. This limits that start.
    static constexpr std::chrono::seconds start_time_max{10};

    shift(desk& tasks, const shift_options& how, time_point now);

    // in
    /// The channels are open.
    void on_working(time_point now);
    /// Call it whenever the desk is idle after its orders. It gives the desk no new ones.
    void on_idle(time_point now);
    void on_event(const task_event& what) { status_.on_event(what, tasks_); }
    /// `is_empty`: no task is left in the queues, nor in their rungs.
    void on_answer(bool is_empty, time_point now);
    /// The broker has taken tasks back.
    void on_taken_back(time_point now) { idle_.on_taken_back(now); }
    /// Tasks that waited in rungs are gone.
    void on_vanished() { status_.on_vanished(); }
    /// `status` reports that signal.
    void on_signal(int number, int status, time_point now);
    /// The worker cannot go on: it drains. Returns true if `status` is that of its first fault.
    bool on_fault(int status, time_point now);
    /// Nothing can be written to stdout, so no task can be done.
    void on_output_lost(int status, time_point now);
    void on_deadline(const reader_state& reader, time_point now);
    /// The owner closes its connections; no deadline counts any more.
    void on_closing() { phase_ = phase::closing; }

    // out
    std::optional<shift_event> poll();
    /// `never`: nothing is to come. Earlier calls of on_deadline() do no harm.
    time_point deadline() const;

    // ask
    bool is(phase which) const { return phase_ == which; }
    /// By a signal, or because its time is over.
    bool is_stopped() const { return is_stopped_; }
    bool has_fault() const { return status_.has_fault(); }
    bool is_broker_silent() const { return is_broker_silent_; }
    /// True if the owner is to close. While awaits_reader(), stdout must be read first.
    bool is_over() const { return tasks_.is_at_end() || is_broker_silent_; }
    bool awaits_reader() const { return !has_given_up(); }
    /// True if it is to close without a further question to the broker.
    bool is_hurried() const { return has_given_up() || is_broker_silent_; }
    int exit_status() const { return status_.value(tasks_); }

  private:
    using kind = shift_event::kind;

    bool has_given_up() const { return tasks_.drained() == drain_state::given_up; }
    bool is_watching() const { return is(phase::working) && tasks_.takes_tasks(); }
    void see_desk(time_point now);
    void look_for_work(time_point now);
    void watch_reader(const reader_state& reader, time_point now);
    void stop(time_point now);
    void drain(bool with_surplus, time_point now);
    void give_up(kind why, time_point now);
    void tell(kind what, int signal = 0) {
        events_.push_back({what, signal, tasks_.running_ids()});
    }

    desk& tasks_;
    shift_options options_;
    end_status status_;
    idle_watch idle_;
    std::deque<shift_event> events_;
    phase phase_ = phase::starting;
    int signal_count_ = 0;
    bool is_stopped_ = false;
    bool is_settling_ = false; // stopped, and the last task is over
    bool is_broker_silent_ = false;
    time_point time_over_at_ = never;
    time_point drain_over_at_ = never;
    time_point settle_over_at_ = never;
    time_point reader_check_at_ = never;
    std::optional<std::uint64_t> taken_at_check_; // by the reader, at the last one
};

} // namespace taskwire::tools::scheduling

// The worker's end: signals, faults, its reader, and what the lifecycle says to them.
#include <simulation/tasks/worker.hpp>

#include <array>
#include <csignal>
#include <memory>
#include <utility>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using tools::scheduling::lifecycle;
using tools::scheduling::lifecycle_event;
using tools::scheduling::lifecycle_event_kind;

namespace {

constexpr std::array lifecycle_event_names{
    "ask_if_empty", "abort_start", "die",     "draining",        "idle_for_long", "empty",
    "time_over",    "stopped",     "hurried", "drain_time_over", "unread",        "silent"};

/// From the end of the last command: copies get 3 + 3 s, returns 5, the broker 8, and so on.
constexpr auto end_time_max = 60s;
constexpr auto end_step = 10s;

} // namespace

void worker::stop(unsigned signal_count) {
    if (std::exchange(is_signalled_, true))
        return;
    duration pause{0};
    for (; signal_count > 0; --signal_count) {
        self_.after(pause, [this] { on_signal(all_.roll.chance(80) ? SIGTERM : SIGINT); });
        pause += all_.roll.between(duration{0}, duration{10s});
    }
}

/// A service manager sends its signal to the commands, too, before or after.
void worker::on_signal(int number) {
    const auto signal_commands = [this] {
        if (!options_.has_command || !all_.roll.chance(20))
            return;
        const tools::scheduling::run_result killed{.status = tools::scheduling::run_status::failed,
                                                   .died_of_stop = true};
        for (const auto& [slot, run] : std::map(runs_))
            if (runs_.contains(slot) && runs_.at(slot).number == run.number)
                options_.stays_open ? children_[slot].die(killed) : end_run(slot, killed);
    };
    const bool is_first = !lifecycle_.is_stopped();
    if (is_first)
        signal_commands();
    end_judge_.on_signal(number);
    lifecycle_.on_signal(number, 128 + number, self_.now());
    on_stop();
    carry_out();
    if (is_first)
        signal_commands();
}

void worker::on_stop() {
    judge_.on_stop();
    if (std::exchange(is_stopped_, true))
        return;
    if (all_.roll.chance(15) && options_.reader_may_stall) {
        is_reader_stalled_ = true;
        end_judge_.on_stalled_reader();
    }
    await_end(options_.lifecycle.drain_time_max.value_or(0s) + end_time_max);
}

/// No time passes for it while it is suspended, nor while a command works.
void worker::await_end(duration time_left) {
    check(time_left > 0s, "a stop always ends");
    self_.after(end_step, [this, time_left] {
        await_end(runs_.size() > unread_runs_.size() && options_.has_command
                      ? std::max<duration>(time_left, end_time_max)
                      : time_left - end_step);
    });
}

void worker::fail(int status) {
    end_judge_.on_fault(status);
    lifecycle_.on_error(status, self_.now());
    carry_out();
}

void worker::lose_output() {
    self_.after(0s, [this] {
        is_reader_stalled_ = true;
        end_judge_.on_fault(128 + SIGPIPE);
        end_judge_.on_final_loss();
        lifecycle_.on_output_lost(128 + SIGPIPE, self_.now());
        await_end(end_time_max);
        carry_out();
    });
}

void worker::execute(const lifecycle_event& what) {
    all_.tell("lifecycle", lifecycle_event_names.at(static_cast<std::size_t>(what.kind)));
    end_judge_.see(what);
    switch (what.kind) {
    case lifecycle_event_kind::ask_if_empty:
        return ask_if_empty();
    case lifecycle_event_kind::time_over:
        return on_stop();
    case lifecycle_event_kind::abort_start:
    case lifecycle_event_kind::die:
        lifecycle_.on_closing();
        is_dead_ = true;
        return on_death_();
    default:
        return;
    }
}

void worker::ask_if_empty() {
    const auto is_empty = std::make_shared<bool>();
    input_.call([&host = host_, is_empty] { *is_empty = !host.has_waiting_tasks(); },
                [this, is_empty](bool is_answered) {
                    end_judge_.on_answer(is_answered && *is_empty);
                    lifecycle_.on_answer(is_answered && *is_empty, self_.now());
                    carry_out();
                });
}

void worker::watch_lifecycle() {
    if (scheduler_.is_idle())
        lifecycle_.on_idle(self_.now());
    wake_at(lifecycle_.deadline(), lifecycle_armed_for_,
            [this] { lifecycle_.on_deadline(reader_, self_.now()); });
    const bool is_read = reader_.pending == 0 || !lifecycle_.awaits_reader();
    if (!lifecycle_.is(lifecycle::phase::working) || !lifecycle_.is_over() || !is_read)
        return;
    lifecycle_.on_closing();
    close(5);
}

/// It ends in order: its leases are deleted, and the broker has its acknowledgements.
void worker::close(int steps_left) {
    if (scheduler_.has_leases() && steps_left > 0)
        return self_.after(1s, [this, steps_left] { close(steps_left - 1); });
    if (!lifecycle_.is_broker_silent())
        judge_.on_exit();
    end_judge_.on_exit(lifecycle_.exit_status(), judge_.has_left_work(),
                       judge_.is_any_breaker_open());
    const auto die = [this] {
        has_exited_ = true;
        input_.on_exit();
        output_.on_exit();
        if (!std::exchange(is_dead_, true))
            on_death_();
    };
    input_.call([] {}, [this, die](bool) { output_.call([] {}, [die](bool) { die(); }); });
    self_.after(10s, die); // a connection's close_timeout
}

} // namespace taskwire::simulation::tasks

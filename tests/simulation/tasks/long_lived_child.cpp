#include <simulation/tasks/long_lived_child.hpp>

#include <algorithm>
#include <utility>
#include <variant>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
namespace child_action = tools::scheduling::child_action;

long_lived_child::long_lived_child(dice& roll, process& self, unsigned crash_percent,
                                   handlers callbacks)
    : roll_(roll),
      self_(self),
      crash_percent_(crash_percent),
      callbacks_(std::move(callbacks)),
      supervisor_({.start_timeout = 5min,
                   .exit_timeout = 200ms,
                   .task_count_max = roll.chance(30) ? roll.between(1, 3) : UINT64_MAX}) {
    supervisor_.open(self_.now());
    execute_actions();
}

void long_lived_child::start_run() {
    has_run_ = true;
    has_read_ = is_aborted_ = false;
    supervisor_.start_run(self_.now());
    if (roll_.chance(10))
        supervisor_.recycle(self_.now());
    execute_actions();
}

void long_lived_child::abort_run() {
    is_aborted_ = true;
    supervisor_.abort_run(self_.now());
    execute_actions();
}

void long_lived_child::finish(const tools::scheduling::run_result& result) {
    result_ = result;
    if (!is_success(result) && roll_.chance(30))
        return exit();
    has_request_ = false;
    is_reading_ = roll_.chance(85);
    if (!is_reading_)
        after_random_delay(100ms, [this] { exit(); });
    supervisor_.on_answer(true, self_.now());
    execute_actions();
}

void long_lived_child::die(const tools::scheduling::run_result& result) {
    result_ = result;
    if (is_alive_)
        exit();
}

void long_lived_child::drain() {
    supervisor_.drain(self_.now());
    execute_actions();
}

void long_lived_child::execute_actions() {
    if (std::exchange(is_busy_, true))
        return;
    while (const auto next = supervisor_.next_action())
        std::visit([this](const auto& request) { execute(request); }, *next);
    is_busy_ = false;
    const time_point deadline = supervisor_.deadline();
    if (deadline >= armed_for_)
        return;
    armed_for_ = deadline;
    self_.after(std::max(deadline - self_.now(), duration{0}), [this, deadline] {
        if (armed_for_ != deadline)
            return;
        armed_for_ = never;
        supervisor_.on_deadline(self_.now());
        execute_actions();
    });
}

// --- the child

void long_lived_child::after_random_delay(duration delay_max, const std::function<void()>& event) {
    self_.after(roll_.between(duration{0}, delay_max), [this, event, count = exit_count_] {
        if (count == exit_count_)
            event();
    });
}

void long_lived_child::read() {
    if (!is_reading_ || !has_request_ || is_aborted_ || std::exchange(has_read_, true))
        return;
    crash_count_ = 0;
    callbacks_.on_read();
}

void long_lived_child::exit() {
    ++exit_count_;
    is_alive_ = is_reading_ = false;
    supervisor_.on_exit(std::exchange(has_request_, false) && has_read_, exit_count_ % 4 == 0,
                        self_.now());
    execute_actions();
}

// --- the supervisor's actions

void long_lived_child::execute(child_action::spawn /*request*/) {
    check(!std::exchange(is_alive_, true), "a slot has one child at a time");
    is_input_closed_ = false;
    if (crash_count_ < 2 && roll_.chance(crash_percent_)) {
        ++crash_count_;
        return after_random_delay(300ms, [this] { exit(); });
    }
    after_random_delay(300ms, [this] {
        is_reading_ = true;
        read();
    });
}

void long_lived_child::execute(child_action::send_request /*request*/) {
    check(is_alive_ && !is_input_closed_, "a request goes to a child that can get it");
    check(has_run_ && !has_read_, "a request that was read is not sent again");
    check(!std::exchange(has_request_, true), "a child has one request at a time");
    after_random_delay(1ms, [this] { read(); });
}

void long_lived_child::execute(child_action::check_request /*request*/) {
    using enum tools::scheduling::request_state;
    supervisor_.on_request_checked(has_read_ ? read : unread, self_.now());
}

void long_lived_child::execute(child_action::check_deadlock /*request*/) {
    supervisor_.on_deadlock_checked(false, self_.now());
}

void long_lived_child::execute(child_action::close_input /*request*/) {
    check(!has_request_, "a child is recycled between tasks");
    is_input_closed_ = true;
    if (roll_.chance(80))
        after_random_delay(100ms, [this] { exit(); });
}

void long_lived_child::execute(child_action::terminate /*request*/) {
    check(is_aborted_ || !has_request_, "a child that works is terminated only with its run");
    after_random_delay(200ms, [this] { exit(); });
}

void long_lived_child::execute(const child_action::end_run& request) {
    check(std::exchange(has_run_, false), "a run ends once");
    check(has_read_ || is_aborted_, "only a task that was read is charged for its child's end");
    check(!request.fault || !has_request_, "a run does not end while its child may work on it");
    const tools::scheduling::run_result killed{.status = tools::scheduling::run_status::failed,
                                               .died_of_stop = true};
    callbacks_.on_ended(is_aborted_ ? killed : result_, has_read_);
}

void long_lived_child::execute(const child_action::fail_start& request) {
    check(request.restart_in.has_value(), "a child that gets going is not given up");
    check(request.ends_run == has_run_ && (!has_run_ || !has_read_),
          "a start fails only before the request is read");
    if (std::exchange(has_run_, false))
        callbacks_.on_ended({.status = tools::scheduling::run_status::start_again}, false);
}

} // namespace taskwire::simulation::tasks

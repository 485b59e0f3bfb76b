#include <commands/worker/runners/stay_open_runner.hpp>

#include <algorithm>
#include <csignal>
#include <utility>

namespace taskwire::tools::worker {

using scheduling::child_supervisor;

namespace {

std::mt19937_64 make_ticket_source() {
    std::random_device entropy;
    std::seed_seq seed{entropy(), entropy(), entropy(), entropy()};
    return std::mt19937_64(seed);
}

} // namespace

stay_open_runner::stay_open_runner(runner_context context)
    : context_(std::move(context)),
      shared_{context_, command_streams(context_), make_ticket_source(),
              [this] { finish_closing(); }},
      reloads_(context_.executor, SIGUSR2) {
    for (std::size_t slot = 0; slot < context_.options.jobs; ++slot)
        slots_.emplace_back(shared_, slot);
}

void stay_open_runner::kill() const {
    for (const child_slot& each : slots_)
        each.kill();
}

bool stay_open_runner::is_failing_to_start() const {
    return std::ranges::any_of(slots_, &child_slot::is_failing_to_start);
}

void stay_open_runner::open() {
    for (child_slot& each : slots_)
        each.call(&child_supervisor::open);
    await_reload();
}

void stay_open_runner::await_reload() {
    reloads_.async_wait([this](std::error_code cancelled, int /*signal*/) {
        if (cancelled || is_closing_)
            return;
        context_.log.info("USR2: replacing each child once it has finished its task");
        for (child_slot& each : slots_)
            each.call(&child_supervisor::recycle);
        await_reload();
    });
}

void stay_open_runner::drain() {
    for (child_slot& each : slots_)
        each.call(&child_supervisor::drain);
}

void stay_open_runner::close(bool is_hurried, std::function<void()> on_closed) {
    if (!std::exchange(is_closing_, true))
        // Tell the watchdog to treat the wait for the children like a running command. --kill-after
        // limits that wait.
        context_.watchdog.on_command_start();
    on_closed_ = std::move(on_closed);
    reloads_.cancel();
    for (child_slot& each : slots_)
        each.call(&child_supervisor::close, is_hurried);
    finish_closing();
}

void stay_open_runner::finish_closing() {
    if (!on_closed_ || std::ranges::any_of(slots_, &child_slot::has_child))
        return;
    for (child_slot& each : slots_)
        each.stop_timers();
    context_.watchdog.on_command_end();
    std::exchange(on_closed_, nullptr)();
}

} // namespace taskwire::tools::worker

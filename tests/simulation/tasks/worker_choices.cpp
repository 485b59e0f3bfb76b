#include <simulation/tasks/worker_choices.hpp>

#include <chrono>
#include <cstdint>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

void draw_scheduling(worker_options& options, dice& roll) {
    auto& scheduling = options.scheduling;
    scheduling.weights.resize(roll.chance(65) ? 1 : roll.between(2, 3));
    for (auto& each : scheduling.weights)
        each = static_cast<std::uint32_t>(roll.between(1, 4));
    scheduling.is_strict = roll.chance(50);
    if (roll.chance(25))
        scheduling.rate = {roll.between(duration{10ms}, duration{5s}),
                           static_cast<std::int64_t>(roll.between(1, 3))};
    if (roll.chance(30)) {
        scheduling.batch_size = roll.between(2, roll.chance(70) ? 5 : 20);
        scheduling.batch_wait = milliseconds{roll.between(0, 3'000)};
    }
    scheduling.prefetch = scheduling.slot_count * scheduling.batch_size;
    if (roll.chance(97)) // the real intervals make a long seed ten times as expensive
        scheduling.polling = {.idle = 8s, .busy = 30s, .probe = 20s, .federation = 2min};
}

void leave_out_command(worker_options& options, bool has_large_buffer) {
    auto& scheduling = options.scheduling;
    options.has_command = scheduling.isolates_suspects = false;
    scheduling.long_runs = tools::scheduling::long_run_policy::ignore;
    scheduling.consumer_count = scheduling.batch_size = 1;
    scheduling.has_buffer_slots = true;
    if (has_large_buffer)
        scheduling.slot_count = 100;
    if (scheduling.rate.interval.count() > 0)
        scheduling.slot_count = 1;
    scheduling.prefetch = scheduling.slot_count;
}

void stay_open(worker_options& options, dice& roll) {
    auto& scheduling = options.scheduling;
    options.stays_open = true;
    scheduling.batch_size = 1;
    const bool prefetches = scheduling.rate.interval.count() == 0 && roll.chance(60);
    scheduling.prefetch = scheduling.slot_count * (prefetches ? roll.between(2, 8) : 1);
}

shared_limits::settings draw_shared_limits(worker_options& options, dice& roll) {
    auto& scheduling = options.scheduling;
    shared_limits::settings limits;
    if (scheduling.prefetches())
        return limits;
    if (options.has_command && roll.chance(70)) {
        limits.jobs = roll.between(1, 4);
        scheduling.shared_limits.push_back({limits.jobs});
    }
    if (scheduling.batch_size == 1 && (limits.jobs == 0 || roll.chance(25))) {
        limits.starts_per_second = roll.between(1, 10);
        scheduling.shared_limits.push_back(
            tools::scheduling::permits_for_rate(limits.starts_per_second, 1s));
    }
    return limits;
}

void draw_ends(worker_options& options, dice& roll, bool has_no_faults) {
    const auto up_to = [&roll](std::uint64_t ms) { return milliseconds{roll.between(1, ms)}; };
    if (roll.chance(15))
        options.scheduling.task_count_max = roll.between(1, 4);
    options.lifecycle.ends_when_empty = roll.chance(10);
    if (roll.chance(10))
        options.lifecycle.idle_time_max = up_to(20'000);
    if (roll.chance(10))
        options.lifecycle.time_max = up_to(100'000);
    if (roll.chance(30))
        options.lifecycle.drain_time_max = up_to(roll.chance(50) ? 100 : 30'000);
    options.scheduling.has_drain_timeout = options.lifecycle.drain_time_max.has_value();
    options.reader_may_stall = !has_no_faults || !options.may_lose_unread_bodies();
}

void draw_restrictions(worker_options& options, dice& roll) {
    options.has_command_file = !options.has_command || roll.chance(97);
    options.has_retry_queues = roll.chance(95);
    options.may_publish = roll.chance(95);
    options.reconnects = roll.chance(90);
    if (options.has_command && (!options.may_publish || roll.chance(10)))
        options.scheduling.long_runs = tools::scheduling::long_run_policy::warn;
    if (roll.chance(5))
        options.scheduling.retries.at_end = tools::scheduling::failure_action::stop;
}

} // namespace taskwire::simulation::tasks

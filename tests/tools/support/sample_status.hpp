#pragma once

#include <queues/stats/queue_status.hpp>

#include <chrono>
#include <cstdint>

namespace taskwire::tools::stats {

/// The queue `mails`, with one worker that runs two tasks.
inline queue_status mails(std::uint64_t ready, std::uint64_t done) {
    using namespace std::chrono_literals;
    return {.queue = "mails",
            .ready = ready,
            .waiting = 3,
            .failed = 0,
            .consumers = 2,
            .is_paused = false,
            .workers = {{.id = "w",
                         .host = "box",
                         .slots = 2,
                         .busy = 2,
                         .consumers = 2,
                         .running = 2,
                         .done = done,
                         .oldest_tasks = {{"old", 9s}, {"new", 1s}}}},
            .silent_workers = 0};
}

} // namespace taskwire::tools::stats

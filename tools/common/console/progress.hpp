#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

/// The lines that show how far a run is, as pure functions from counts to text.
namespace taskwire::tools {

/// What the producer's progress line shows.
struct producer_progress {
    std::uint64_t done = 0; // tasks whose fate is known
    std::optional<std::uint64_t> total = {};
    double rate_per_s = 0;
    std::uint64_t unconfirmed = 0;
    bool is_connected = true;
};

/// `12 480/50 000 24% 8.2k/s unconfirmed 640 ETA 4s`, after a bar if there is room; without share
/// and ETA if the total is unknown. To fit `width`, it leaves out whole parts, the least important
/// first.
std::string render(const producer_progress& progress, std::size_t width);

/// What the producer's progress line shows with --wait.
struct result_progress {
    std::uint64_t done = 0;
    std::uint64_t failed = 0;
    std::uint64_t remaining = 0;
    double rate_per_s = 0;
    bool is_connected = true;
};

/// `done 1 248  failed 2  remaining 750  310/s  ETA 2s`
std::string render(const result_progress& progress, std::size_t width);

/// What the worker's status line shows. Absent counts are those of features that are not in use.
struct worker_status {
    std::uint64_t ok = 0;
    std::optional<std::uint64_t> retried = {};
    std::optional<std::chrono::milliseconds> next_retry_in = {}; // if one is due
    std::uint64_t failed = 0;
    std::uint64_t busy = 0;
    std::uint64_t slots = 0;
    std::optional<std::uint64_t> ready = {}; // in the queue
    double rate_per_s = 0;
    bool paused = false;
    bool is_connected = true;
};

/// `ok 812  retried 7  next 8s  failed 1  8/8 busy  ready 1 204  42/s  ETA 29s`, fitted likewise.
std::string render(const worker_status& status, std::size_t width);

/// The time for what is left, at this rate; absent if the rate does not allow an estimate.
std::optional<std::chrono::milliseconds> remaining_time(std::uint64_t left, double rate_per_s);

} // namespace taskwire::tools

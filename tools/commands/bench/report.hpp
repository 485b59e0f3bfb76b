#pragma once

#include <commands/bench/load.hpp>
#include <commands/bench/options.hpp>
#include <commands/bench/verifier.hpp>
#include <common/console/log_histogram.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

/// The report of a run, as pure functions from numbers to text.
namespace taskwire::tools::bench {

/// *Units*: nanoseconds.
struct latency_summary {
    std::uint64_t count = 0;
    std::uint64_t p50 = 0;
    std::uint64_t p95 = 0;
    std::uint64_t p99 = 0;
    std::uint64_t p999 = 0;
    std::uint64_t max = 0;
};

/// Nothing if there are no values.
std::optional<latency_summary> summarize(const log_histogram& values);

/// A number of messages and the time they took.
struct throughput {
    std::uint64_t count = 0;
    std::chrono::nanoseconds elapsed{0};

    double per_s() const;
};

struct bench_report {
    std::string product; // RabbitMQ
    std::string version;
    std::string hosts;
    std::optional<throughput> published = {};                   // confirmed; absent: not measured
    std::optional<throughput> consumed = {};                    // acknowledged
    std::chrono::microseconds cpu{0};                           // our own, while measuring
    std::optional<std::chrono::microseconds> children_cpu = {}; // of mode exec
    std::optional<latency_summary> confirm = {};
    std::optional<latency_summary> consume = {};
    std::optional<latency_summary> process = {};
    std::uint64_t nacked = 0;
    std::uint64_t unknown = 0;
    std::uint64_t failed = 0;  // tasks
    std::uint64_t left = 0;    // tasks not done when the time was over
    std::uint64_t overdue = 0; // messages due by then, but not sent
    std::optional<verdict_counts> verified = {};
    bool interrupted = false;

    /// *Units*: microseconds. A message that was published and consumed counts once.
    double cpu_us_per_message() const;
};

/// Several lines.
std::string render(const bench_report& report, const bench_options& options);
/// One object in one line.
std::string render_json(const bench_report& report, const bench_options& options);

/// For people, in three digits: 950 ns, 77.2 µs, 1.25 ms, 2.10 s.
std::string format_latency(std::uint64_t ns);

} // namespace taskwire::tools::bench

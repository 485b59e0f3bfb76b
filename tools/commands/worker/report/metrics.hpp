#pragma once

#include <commands/worker/scheduler/task_event.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::health {

/// The tasks of a work queue that are in the broker. An unknown count is empty.
struct task_counts {
    std::optional<std::uint64_t> ready = {};
    std::optional<std::uint64_t> waiting = {};
    std::optional<std::uint64_t> failed = {};
};

/// A worker at one moment.
struct gauges {
    std::size_t running = 0;
    std::size_t slots = 0;
    std::chrono::duration<double> oldest_running{0};
    bool is_connected = false;
    bool is_ready = false;
    std::vector<task_counts> tasks = {};              // by queue
    std::optional<bool> is_shared_limit_reached = {}; // empty without such a limit
};

/// A worker's counts in the text format of Prometheus. The queues are its only labels that vary.
/// *Thread safety*: none.
class metrics {
  public:
    void add_queue(const std::string& name);
    void on_event(const scheduling::task_event& what);
    void on_reconnected() { ++reconnect_count_; }

    std::uint64_t count_of(std::size_t queue, scheduling::task_outcome outcome) const;
    std::string render(const gauges& now) const;

  private:
    static constexpr std::array<std::int64_t, 12> bounds_ms{
        10, 50, 100, 500, 1'000, 5'000, 10'000, 30'000, 60'000, 300'000, 900'000, 3'600'000};

    struct histogram {
        std::array<std::uint64_t, bounds_ms.size() + 1> counts = {};
        std::chrono::milliseconds sum{0};

        void add(std::chrono::milliseconds time);
        std::string render(const std::string& name, const std::string& label) const;
    };
    struct tally {
        std::string label;
        std::map<scheduling::task_outcome, std::uint64_t> by_outcome = {};
        histogram run_times = {};
        histogram wait_times = {};
    };

    std::vector<tally> queues_;
    std::uint64_t reconnect_count_ = 0;
};

} // namespace taskwire::tools::health

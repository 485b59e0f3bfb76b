#pragma once

#include <scheduler/finished_tasks.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>

namespace taskwire::tools::scheduling {

/// Redelivered tasks whose lost runs this worker knows, because their acknowledgement was too late
/// for the broker, or because it has counted them already. Classic queues do not count these, nor
/// does RabbitMQ 4.3: without this memory such a task would run for ever.
/// *Thread safety*: none.
class overtaken_tasks {
  public:
    static constexpr std::size_t count_max = 10'000; // beyond that the oldest are forgotten

    void add(task_identity task, std::uint64_t lost_runs);
    /// The number that was added, once; 0 for any other task. `noted`: what the task tells itself.
    /// If that is not less, it is a copy that knows of these runs, and may have lost more since.
    std::uint64_t take(const task_identity& task, std::uint64_t noted);

  private:
    struct entry {
        task_identity task;
        std::uint64_t lost_runs;
    };

    std::deque<entry> tasks_; // few, and searched only for redelivered tasks
};

} // namespace taskwire::tools::scheduling

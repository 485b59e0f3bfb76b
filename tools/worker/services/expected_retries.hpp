#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

/// The tasks of one queue that failed in this worker and have not come back to it. Normally they
/// have gone to other workers. But if the queue is full or unavailable when a retry is due, the
/// broker holds the task back, counts it nowhere, and tries again after three minutes.
///
/// AMQP does not show a length limit. So a retry counts as held back if the queue had a backlog or
/// was unavailable when the retry was due, and nobody else has taken tasks from the queue since.
/// *Thread safety*: none.
class expected_retries {
  public:
    using time_point = std::chrono::steady_clock::time_point;

    static constexpr std::size_t count_max = 10'000; // beyond that none is remembered
    static constexpr std::chrono::milliseconds sample_interval{250};
    static constexpr std::chrono::minutes patience{4};

    /// The state of the queue at one moment. Its ready tasks and this worker's deliveries so far
    /// add up to a number that shrinks only if somebody else takes a task. The worker knows that
    /// number within bounds, because deliveries are on their way.
    struct sample {
        std::uint64_t ready = 0;
        std::uint64_t delivered_min = 0;
        std::uint64_t delivered_max = 0;
        bool has_other_consumers = false;
    };

    void add(std::string id, std::uint64_t attempt, time_point due);
    void on_delivery(const std::string& id, std::uint64_t attempt);
    /// `seen` is empty if the queue is unavailable.
    void on_sample(const std::optional<sample>& seen, time_point now);
    /// Forgets those that were held back and will not come any more. Returns how many.
    std::size_t give_up(time_point now);

    /// From when it needs samples; time_point::max() if it needs none.
    time_point needs_samples_from() const;
    std::size_t held_back_count(time_point now) const;

  private:
    struct retry {
        time_point due;
        std::optional<bool> is_held_back = {}; // empty before the first sample
    };

    std::multimap<std::pair<std::string, std::uint64_t>, retry> retries_; // by id and attempt
    std::uint64_t total_min_ = 0;                                         // see sample
};

} // namespace taskwire::tools::worker

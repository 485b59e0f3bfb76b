#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <array>
#include <chrono>
#include <cstddef>

namespace taskwire::tools::scheduling {

/// Decides when to fetch from a queue without a permit or during a drain, to get back the tasks
/// that were running or had just finished when the connection was lost. Those tasks need only an
/// acknowledgement, whereas another worker would run them again. The broker requeues the tasks at
/// the head of the queue. Any other task that such a fetch brings is a miss: that task is handed
/// back and loses its place in the queue, so the search allows only a few misses.
/// *Thread safety*: none.
class redelivery_search {
  public:
    void start(time_point now) {
        miss_count_ = 0;
        due_at_ = now + pauses.front();
    }
    void stop() { due_at_ = never; }
    /// The queue has delivered a task that the worker does not know.
    void on_miss(time_point now) {
        if (due_at_ != never)
            due_at_ = ++miss_count_ < pauses.size() ? now + pauses.at(miss_count_) : never;
    }
    void set_fetching(bool is_fetching) { is_fetching_ = is_fetching; }

    time_point due_at() const { return due_at_; }
    bool is_fetching() const { return is_fetching_; }

  private:
    /// The pauses grow, because the broker may notice the lost connection only after some
    /// heartbeats.
    static constexpr std::array<std::chrono::milliseconds, 3> pauses{
        std::chrono::milliseconds{200}, std::chrono::seconds{15}, std::chrono::minutes{3}};

    time_point due_at_ = never;
    std::size_t miss_count_ = 0;
    bool is_fetching_ = false;
};

} // namespace taskwire::tools::scheduling

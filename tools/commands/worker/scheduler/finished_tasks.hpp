#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace taskwire::tools::scheduling {

/// Identifies a task that is delivered again. The id alone is not enough: people number the tasks
/// of every file from 1, and derive ids from bodies.
struct task_identity {
    std::string id = {};
    std::optional<std::uint64_t> timestamp_s = {};
    std::size_t body_size = 0;
    std::size_t body_hash = 0;
    std::uint64_t attempt = 1;  // the next attempt comes as a copy, which is not done yet
    std::size_t queue = 0;      // an exchange may give the same message to several
    std::size_t reply_hash = 0; // of reply_to and correlation_id: each caller awaits its own reply
    friend bool operator==(const task_identity&, const task_identity&) = default;

    /// Without an id a task cannot be recognized: others may have the same body.
    bool is_certain() const { return !id.empty(); }
};

/// Finished tasks whose acknowledgement may not have reached the broker. They are kept until they
/// are delivered again, but not for long: the broker redelivers them once it has noticed the loss,
/// and later another task may be like them.
/// *Thread safety*: none.
class finished_tasks {
  public:
    using clock = std::chrono::steady_clock;

    static constexpr std::size_t count_max = 10'000; // beyond that the oldest are forgotten

    /// `time_max`: how long the tasks are kept after the connection is back.
    explicit finished_tasks(std::chrono::milliseconds time_max) : time_max_(time_max) {}

    /// `may_be_settled`: perhaps its acknowledgement has arrived; else the broker still has the
    /// task.
    void add(task_identity task, clock::time_point now, bool may_be_settled = true);
    bool is_empty() const { return tasks_.empty(); }
    bool has_any(std::size_t queue, clock::time_point now);
    void on_reconnected(clock::time_point now) { reconnected_at_ = now; }
    /// True once for every task that was added. `is_again`: the broker says that it has delivered
    /// it before. Without that it may be another task like one that was settled.
    bool take(const task_identity& task, clock::time_point now, bool is_again = true);

  private:
    struct entry {
        task_identity task;
        clock::time_point added_at;
        bool may_be_settled;
    };

    void forget(clock::time_point now);

    std::chrono::milliseconds time_max_;
    clock::time_point reconnected_at_{};
    std::deque<entry> tasks_; // few, and searched only for redelivered tasks
};

} // namespace taskwire::tools::scheduling

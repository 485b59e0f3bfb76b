#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <taskwire/message.hpp>
#include <taskwire/queue_type.hpp>
#include <taskwire/shared_string.hpp>
#include <taskwire/table.hpp>

namespace taskwire {

/// The options of a `work_queue`.
struct work_queue_options {
    /// If the work queue is missing, creates it and its failed queue.
    bool create = false;
    queue_type type = queue_type::quorum; ///< the type of a queue that `create` creates
    /// The timeout of `open`, and of each task that has no timeout of its own.
    std::chrono::milliseconds timeout{30'000};
    /// The maximum number of submits and calls in flight. One more fails with errc::window_full,
    /// except in the blocking API, which waits for room.
    std::size_t task_count_max = 100'000;
    /// Like `task_count_max`, for the total size of unconfirmed bodies. A single body may exceed
    /// this limit if no other is unconfirmed.
    std::size_t unconfirmed_bytes_max = std::size_t{64} << 20U;
    /// The type of the queue that receives the results of calls. With `quorum`, results keep
    /// arriving while a node is down, but the broker has more work.
    queue_type reply_queue_type = queue_type::classic;
};

/// The options of one task.
struct task_options {
    shared_string id{}; ///< empty: a new UUID
    /// The earliest start: a time after publishing, or a point in time.
    std::optional<std::chrono::milliseconds> delay{};
    std::optional<std::chrono::system_clock::time_point> at{};
    /// If no worker has taken the task within this time, it goes to the failed queue. A delayed
    /// task cannot have a `ttl`.
    std::optional<std::chrono::milliseconds> ttl{};
    std::optional<std::uint8_t> priority{};
    shared_string type{};
    shared_string content_type{};
    /// Set `taskwire-line` to true if the worker's command needs a newline after the body, as
    /// `while read` does.
    shared_table headers{};
    /// How long `submit` waits for the confirm, or `call` for the result, including outages. The
    /// default is `work_queue_options::timeout`; for `call`, the task's delay is added to that
    /// default.
    std::optional<std::chrono::milliseconds> timeout{};
};

/// How a task has ended: it has succeeded, or has failed and will not be retried.
class task_result {
  public:
    task_result() = default;
    /// A result that has only the task's id. It is not `ok`.
    explicit task_result(std::string task_id) : id_(std::move(task_id)) {}
    task_result(std::string task_id, const delivery& reply);

    bool ok() const { return is_ok_; }
    const std::string& id() const& { return id_; }
    /// The command's stdout, also if it has failed.
    const std::string& output() const& { return output_; }
    /// The exit status as a shell reports it; -1 if there is none, as after a worker's crash.
    int status() const { return status_; }
    /// Why it has failed, in one line; empty if it is `ok`.
    const std::string& error() const& { return error_; }
    /// The last 4 KiB of the command's stderr.
    const std::string& stderr_tail() const& { return stderr_tail_; }
    /// The number of the last attempt, from 1; 0 if the reply does not have it.
    int attempt() const { return attempt_; }

    /// On a temporary result, these accessors return by value, so that no reference dangles.
    std::string id() && { return std::move(id_); }
    std::string output() && { return std::move(output_); }
    std::string error() && { return std::move(error_); }
    std::string stderr_tail() && { return std::move(stderr_tail_); }

  private:
    std::string id_;
    std::string output_;
    std::string error_;
    std::string stderr_tail_;
    int status_ = -1;
    int attempt_ = 0;
    bool is_ok_ = false;
};

} // namespace taskwire

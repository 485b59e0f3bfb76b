#pragma once

#include <common/task_format/message_copy.hpp>
#include <queues/broker/control_channel.hpp>

#include <taskwire/message.hpp>

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

namespace taskwire::tools::browse {

/// Properties of up to this size fit a frame of 8 KiB, the smallest that a client can ask for.
inline constexpr std::size_t small_properties_size_max = 8'000;

/// From this version on, a quorum queue does not count basic.nack towards its delivery limit.
/// Source: rabbit_fifo, return_one().
inline constexpr broker_version forgives_returns{4, 3, 0};

/// How a task that was read goes back to its queue. `login` is the user who publishes the copy.
struct keeping_rules {
    /// Null if all tasks are requeued.
    message_copy (*copy)(const delivery& task, std::string_view login) = nullptr;
    /// True if a requeue is better for this task, where the broker does not count one; may be null.
    bool (*prefers_requeue)(const delivery& task, std::string_view login) = nullptr;
    /// Tasks for which this is false are requeued, whatever happens to the others; may be null.
    bool (*needs_copy)(const delivery& task) = nullptr;
    /// True if workers may take tasks meanwhile. Those that poll do not show as consumers, so the
    /// queue's length then proves nothing.
    bool may_have_workers = false;
    std::string safe_policy = {}; // the remedy for a queue that drops copies
};

/// The copy that replaces a task in the failed queue, and so resets the broker's delivery count. A
/// task without an id is not given one, so that it keeps the name that `ls` has shown.
message_copy copy_to_keep(const delivery& task, std::string_view login);

/// The copy that takes the task's place in a retry queue, and expires when the task would have.
/// Only the head of a queue expires, so all of its tasks must be copied, in their order.
message_copy copy_for_retry_queue(const delivery& task, std::string_view login);

/// Publishes a copy with this run's mark (see run_marks), or without it if the headers would exceed
/// the frame size. `on_outcome` is called by the end of the next control_channel::drain().
/// *Errors*: throws taskwire::error if the broker cannot be reached; `on_outcome` is then not
/// called.
asio::awaitable<void> publish_copy(control_channel& outlet, std::string_view queue,
                                   message_copy& copy, std::string_view body,
                                   std::function<void(const publish_outcome&)> on_outcome);

} // namespace taskwire::tools::browse

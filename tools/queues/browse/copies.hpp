#pragma once

#include <common/task_format/format.hpp>
#include <queues/broker/control_channel.hpp>

#include <taskwire/message.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::browse {

/// Properties of up to this size fit a frame of 8 KiB, the smallest that a client can ask for.
inline constexpr std::size_t small_properties_size_max = 8'000;

/// How a task that was read goes back to its queue. `login` is the user who publishes the copy.
struct keeping_rules {
    /// Makes the copy that replaces a task in its queue.
    message_copy (*copy)(const delivery& task, std::string_view login) = nullptr;
    /// If false, only the tasks that the requeue_rule names are copied.
    bool prefers_copies = true;
    /// Returns true if the task should rather be requeued, because a copy would alter it. Ignored
    /// if the broker counts a requeue as a failed delivery. May be null.
    bool (*prefers_requeue)(const delivery& task, std::string_view login) = nullptr;
    /// Returns false for a task that is to be requeued even if other tasks are copied. May be null.
    bool (*needs_copy)(const delivery& task) = nullptr;
    /// True if workers may take tasks during the pass. Polling workers do not show as consumers, so
    /// the queue's length then cannot reveal whether the queue has dropped a copy.
    bool may_have_workers = false;
    std::string safe_policy = {}; // the command to suggest if the queue drops copies
};

/// The latest time at which a task with a per-message TTL expires. Returns nothing if the task has
/// no TTL, or if the message does not show when the TTL started. *Units*: since 1970.
std::optional<std::chrono::milliseconds> expiry_of(const delivery& task);

/// Makes the copy expire when the task would have, because publishing starts a TTL again. The copy
/// keeps the whole TTL if the expiry is unknown, or if it seems to have passed: the broker has just
/// delivered the task, so a clock or its timestamp must be wrong.
void keep_expiry(message_copy& copy, const delivery& task);

/// The copy that replaces a task in the failed queue, and so resets the broker's delivery count. A
/// task without a message id is not given one, so that `failed ls` keeps showing it under the same
/// name.
message_copy copy_to_keep(const delivery& task, std::string_view login);

/// The copy that takes the task's place in a retry queue, and expires when the task would have.
/// Only the head of a queue expires, so the caller must copy all tasks of the retry queue, in
/// order.
message_copy copy_for_retry_queue(const delivery& task, std::string_view login);

/// Publishes `copy`. If its headers exceed the frame size, it is sent again without x-death, and
/// then without the task-seen-by header (see run_marks). `on_outcome` is called by the end of the
/// next control_channel::drain().
/// *Errors*: throws taskwire::error if the broker cannot be reached; `on_outcome` is then not
/// called.
asio::awaitable<void> publish_copy(control_channel& outlet, std::string_view queue,
                                   message_copy& copy, std::string_view body,
                                   std::function<void(const publish_outcome&)> on_outcome);

} // namespace taskwire::tools::browse

#pragma once

#include <broker/carrier.hpp>
#include <task_format/message_copy.hpp>

#include <taskwire/message.hpp>

#include <functional>
#include <string_view>

namespace taskwire::tools::failed {

/// The copy of a failed task that goes back to its queue. Its attempts and crashes are forgotten,
/// or it would fail at once again; what the last one said stays, and so does the history.
/// `id` is for a task without one; `login` is the user we publish as.
message_copy copy_for_retry(const delivery& task, std::string_view id, std::string_view login);

/// The copy that takes the task's place in the failed queue, where the broker then counts its
/// deliveries from 0. A task without an id gets none: it keeps the name that `ls` has shown.
message_copy copy_to_keep(const delivery& task, std::string_view login);

/// True if that copy would lack the dead-letter history or the sender's user_id.
bool is_altered_by_copying(const delivery& task, std::string_view login);

/// Publishes a copy that has this run's mark, or without the mark if the headers leave no room for
/// it. `done` gets the outcome by the end of the next carrier::drain().
/// *Errors*: throws taskwire::error if the broker cannot be reached; `done` is then not called.
asio::awaitable<void> publish_copy(carrier& by, std::string_view queue, message_copy& copy,
                                   std::string_view body,
                                   std::function<void(const publish_outcome&)> done);

} // namespace taskwire::tools::failed

#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/message.hpp>

#include <string_view>

namespace taskwire::tools::failed {

/// The copy of a failed task that goes back to its queue. Its attempts and crashes are forgotten,
/// or it would fail at once again; what the last one said stays, and so does the history.
/// It loses `reply_to` if its caller has got the failure, and so no longer waits.
/// `id` is for a task without one; `login` is the user we publish as.
message_copy copy_for_retry(const delivery& task, std::string_view id, std::string_view login);

/// True if browse::copy_to_keep() would lack the dead-letter history, the exchange or the
/// sender's user_id.
bool is_altered_by_copying(const delivery& task, std::string_view login);

} // namespace taskwire::tools::failed

#pragma once

#include <taskwire/table.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

/// The reply to a task: its body is the command's stdout, and its headers say how the task ended.
/// tools/docs/task-format.md describes it.
namespace taskwire::detail::task_format {

/// A reply from another kind of server may have none of these.
struct reply_status {
    std::string_view task_id = {};
    std::optional<std::string_view> error = {}; // set if the task has failed
    std::optional<std::int64_t> exit_status = {};
    std::optional<std::int64_t> attempt = {};
    std::string_view stderr_tail = {};
};

table make_reply_headers(const reply_status& status);
/// *Lifetimes*: the result refers to `headers`.
reply_status parse_reply_headers(table_view headers);

} // namespace taskwire::detail::task_format

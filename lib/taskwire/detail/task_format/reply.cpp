#include <taskwire/detail/task_format/reply.hpp>

#include <taskwire/detail/task_format/headers.hpp>

#include <taskwire/run_options.hpp>

namespace taskwire::detail::task_format {

table make_reply_headers(const reply_status& status) {
    table headers;
    headers.append(reply_task_id_header, status.task_id);
    if (status.error)
        headers.append(call_error_header, *status.error);
    if (status.exit_status)
        headers.append(reply_status_header, *status.exit_status);
    if (status.attempt)
        headers.append(reply_attempt_header, *status.attempt);
    if (!status.stderr_tail.empty())
        headers.append(reply_stderr_header, status.stderr_tail);
    return headers;
}

reply_status parse_reply_headers(table_view headers) {
    reply_status result;
    for (const auto& [name, value] : headers)
        if (name == reply_task_id_header)
            result.task_id = value.as_string().value_or("");
        else if (name == call_error_header)
            result.error = value.as_string().value_or("");
        else if (name == reply_status_header)
            result.exit_status = value.as_integer();
        else if (name == reply_attempt_header)
            result.attempt = value.as_integer();
        else if (name == reply_stderr_header)
            result.stderr_tail = value.as_string().value_or("");
    return result;
}

} // namespace taskwire::detail::task_format

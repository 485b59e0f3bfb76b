#include <taskwire/task.hpp>

#include <taskwire/detail/task_format/reply.hpp>

namespace taskwire {

task_result::task_result(std::string task_id, const delivery& reply)
    : id_(std::move(task_id)), output_(reply.body()) {
    const auto parsed = detail::task_format::parse_reply_headers(reply.headers());
    error_ = parsed.error.value_or("");
    stderr_tail_ = parsed.stderr_tail;
    status_ = static_cast<int>(parsed.exit_status.value_or(status_));
    attempt_ = static_cast<int>(parsed.attempt.value_or(attempt_));
    is_ok_ = !parsed.error;
}

} // namespace taskwire

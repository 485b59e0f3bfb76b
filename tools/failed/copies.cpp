#include <failed/copies.hpp>

#include <failed/failed_task.hpp>

#include <optional>

namespace taskwire::tools::failed {

message_copy copy_for_retry(const delivery& task, std::string_view id, std::string_view login) {
    message_copy copy(task.properties(), id, login);
    copy.expire_after(std::nullopt);
    forget_attempts(copy.headers());
    return copy;
}

/// A message_copy drops the dead-letter history, so what it tells is noted as a worker does it.
message_copy copy_to_keep(const delivery& task, std::string_view login) {
    message_copy copy(task.properties(), "", login);
    const failed_task about = describe(task);
    if (!about.error.empty())
        append_if_absent(copy.headers(), "task-error", about.error);
    if (about.failed_at_s != 0)
        append_if_absent(copy.headers(), "task-failed-at", timestamp{about.failed_at_s});
    return copy;
}

bool is_altered_by_copying(const delivery& task, std::string_view login) {
    return task.headers().find("x-death").has_value() ||
           task.properties().user_id.value_or(login) != login;
}

} // namespace taskwire::tools::failed

#include <failed/copies.hpp>

#include <task_format/headers.hpp>
#include <task_format/task_parser.hpp>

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
    const failure_record about = failure_of(task);
    if (!about.error.empty())
        append_if_absent(copy.headers(), error_header, about.error);
    if (about.failed_at_s != 0)
        append_if_absent(copy.headers(), failed_at_header, timestamp{about.failed_at_s});
    return copy;
}

bool is_altered_by_copying(const delivery& task, std::string_view login) {
    return was_dead_lettered(task) || task.properties().user_id.value_or(login) != login;
}

} // namespace taskwire::tools::failed

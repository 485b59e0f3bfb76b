#include <commands/failed/copies.hpp>

#include <common/task_format/task_parser.hpp>
#include <queues/browse/dead_letters.hpp>

#include <optional>

namespace taskwire::tools::failed {

message_copy copy_for_retry(const delivery& task, std::string_view id, std::string_view login) {
    spec::basic::properties properties = task.properties();
    if (was_replied(task))
        properties.reply_to.reset();
    message_copy copy(properties, id, login);
    copy.expire_after(std::nullopt);
    browse::save_origin(copy.headers(), task);
    forget_attempts(copy.headers());
    const auto start = task.headers().find(not_before_header);
    // A delayed task that was cancelled before its first attempt may not be due yet.
    if (start && previous_error_of(task) == cancelled_error && attempt_of(properties) == 1)
        copy.headers().append(not_before_header, *start);
    return copy;
}

bool is_altered_by_copying(const delivery& task, std::string_view login) {
    return was_dead_lettered(task) || !task.exchange().empty() ||
           task.properties().user_id.value_or(login) != login;
}

} // namespace taskwire::tools::failed

#include <commands/worker/task.hpp>

#include <common/encoding/table_json.hpp>
#include <common/task_format/format.hpp>

#include <functional>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

scheduling::task_identity identify(const delivery& task) {
    const auto properties = task.properties();
    const std::hash<std::string_view> hash;
    return {.id = std::string(message_id_of(properties).value_or("")),
            .timestamp_s = properties.timestamp,
            .body_size = task.body().size(),
            .body_hash = hash(task.body()),
            .attempt = attempt_of(properties),
            .reply_hash = hash(properties.reply_to.value_or("")) ^
                          (hash(properties.correlation_id.value_or("")) << 1U)};
}

scheduling::task_facts facts_of(const delivery& task, const std::string& id,
                                const std::string& queue, bool must_be_known) {
    scheduling::task_facts result;
    if (!must_be_known && !task.redelivered() && !has_task_header(task))
        return result;
    result.id = message_id_of(task.properties()).value_or(id);
    result.marks = crash_marks_of(task);
    result.is_again = is_redelivered(task);
    result.delay = delay_of(task, std::chrono::system_clock::now());
    result.has_waited = has_waited(task);
    if (must_be_known)
        result.identity = identify(task);
    if (const std::string_view lease = lease_of(task); is_lease_of(queue, lease))
        result.lease = lease; // checked above, because any publisher can set this header
    return result;
}

task_info describe_task(const delivery& from, const std::string& id) {
    const auto properties = from.properties();
    task_info task;
    task.id = message_id_of(properties).value_or(id);
    task.attempt = attempt_of(properties);
    task.redelivered = is_redelivered(from);
    task.previous_error = previous_error_of(from);
    task_origin origin = origin_of(from);
    task.exchange = std::move(origin.exchange);
    task.routing_key = std::move(origin.routing_key);
    task.body_size = from.body().size();
    task.type = properties.type;
    task.content_type = properties.content_type;
    task.content_encoding = properties.content_encoding;
    task.correlation_id = properties.correlation_id;
    task.reply_to = properties.reply_to;
    task.expiration = properties.expiration;
    task.user_id = properties.user_id;
    task.app_id = properties.app_id;
    task.priority = properties.priority;
    task.delivery_mode = properties.delivery_mode;
    task.timestamp_s = properties.timestamp;
    for (const auto& [name, value] : properties.headers.value_or(table_view{}))
        if (name != sequence_header && name != call_timeout_header && name != line_header)
            task.headers.emplace_back(std::string(name), to_json(value));
    return task;
}

} // namespace taskwire::tools::worker

#include <commands/worker/runners/metadata.hpp>

#include <string_view>
#include <unordered_set>

namespace taskwire::tools::worker {

namespace {

using json = nlohmann::ordered_json;

json properties_of(const task_info& task) {
    json properties = json::object();
    const auto add = [&properties](std::string_view name, const auto& value) {
        if (value)
            properties[std::string(name)] = *value;
    };
    add("content_type", task.content_type);
    add("content_encoding", task.content_encoding);
    add("delivery_mode", task.delivery_mode);
    add("priority", task.priority);
    add("correlation_id", task.correlation_id);
    add("reply_to", task.reply_to);
    add("expiration", task.expiration);
    add("timestamp", task.timestamp_s);
    add("type", task.type);
    add("user_id", task.user_id);
    add("app_id", task.app_id);
    return properties;
}

/// Appends the members directly: operator[] compares each name with all earlier ones.
json headers_of(const task_info& task) {
    json::object_t members;
    members.reserve(task.headers.size());
    std::unordered_set<std::string_view> names;
    for (const auto& [name, value] : task.headers)
        if (names.insert(name).second)
            members.emplace_back(name, value);
    return members;
}

} // namespace

std::string metadata_json(const task_info& task) {
    json object = json::object();
    object["id"] = task.id;
    object["attempt"] = task.attempt;
    object["max_attempts"] = task.max_attempts ? json(*task.max_attempts) : json(nullptr);
    object["last_attempt"] = task.is_last_attempt();
    object["redelivered"] = task.redelivered;
    object["queue"] = task.queue;
    object["exchange"] = task.exchange;
    object["routing_key"] = task.routing_key;
    object["body_size"] = task.body_size;
    object["slot"] = task.slot;
    object["timeout_ms"] = task.timeout ? json(task.timeout->count()) : json(nullptr);
    object["properties"] = properties_of(task);
    object["headers"] = headers_of(task);
    return object.dump(-1, ' ', false, json::error_handler_t::replace) + "\n";
}

system_failure add_metadata_variables(std::string_view lines, bool is_batch,
                                      const std::string& file_prefix, body_file& file,
                                      std::vector<std::string>& variables) {
    const std::string_view value = lines.substr(0, lines.size() - 1);
    const bool fits = value.size() <= metadata_variable_size_max;
    if (fits)
        variables.push_back(std::string("TASK_METADATA=").append(value));
    if (fits && !is_batch)
        return {};
    const system_failure failure = file.write(file_prefix, lines);
    if (!failure)
        variables.push_back("TASK_METADATA_FILE=" + file.path());
    return failure;
}

} // namespace taskwire::tools::worker

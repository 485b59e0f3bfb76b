#include <common/process/environment.hpp>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <unordered_set>

namespace taskwire::tools {

namespace {

constexpr std::string_view task_names[] = {
    "TASK_ID",           "TASK_ATTEMPT",        "TASK_MAX_ATTEMPTS",
    "TASK_LAST_ATTEMPT", "TASK_REDELIVERED",    "TASK_QUEUE",
    "TASK_EXCHANGE",     "TASK_ROUTING_KEY",    "TASK_TYPE",
    "TASK_CONTENT_TYPE", "TASK_CORRELATION_ID", "TASK_REPLY_TO",
    "TASK_PRIORITY",     "TASK_TIMESTAMP",      "TASK_BODY_SIZE",
    "TASK_SLOT",         "TASK_TIMEOUT",        "TASK_PREV_ERROR",
    "TASK_BATCH_SIZE",   "TASK_METADATA",       "TASK_METADATA_FILE",
    "TASK_SCHEDULED_AT",
};

std::string_view name_of(std::string_view variable) {
    return variable.substr(0, variable.find('='));
}

bool is_ours_alone(std::string_view name) {
    return name == "AMQP_URL" || name == "NOTIFY_SOCKET" || name.starts_with("TASKWIRE_") ||
           name.starts_with("TASK_H_") || name.starts_with("TASK_PLACEHOLDER_") ||
           std::find(std::begin(task_names), std::end(task_names), name) != std::end(task_names);
}

} // namespace

std::vector<std::string> child_environment(const char* const* inherited,
                                           const std::vector<std::string>& additions) {
    std::unordered_set<std::string_view> replaced;
    for (const std::string& addition : additions)
        replaced.insert(name_of(addition));
    if (replaced.contains("TRACEPARENT"))
        replaced.insert("TRACESTATE"); // ours belongs to another trace
    std::vector<std::string> variables;
    for (; *inherited != nullptr; ++inherited) {
        const std::string_view name = name_of(*inherited);
        if (!is_ours_alone(name) && !replaced.contains(name))
            variables.emplace_back(*inherited);
    }
    variables.insert(variables.end(), additions.begin(), additions.end());
    return variables;
}

} // namespace taskwire::tools

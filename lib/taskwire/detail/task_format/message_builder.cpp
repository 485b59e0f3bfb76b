#include <taskwire/detail/task_format/message_builder.hpp>

#include <utility>

namespace taskwire::detail::task_format {

message_builder::message_builder(task_defaults defaults, priority_chooser choose)
    : defaults_(std::move(defaults)),
      choose_(std::move(choose)),
      properties_(defaults_.properties) {}

task_start message_builder::start_for(const task_overrides* overrides) const {
    return overrides != nullptr && overrides->start.is_given() ? overrides->start : defaults_.start;
}

std::optional<std::uint8_t> message_builder::priority_for(const task_overrides* overrides) const {
    return overrides != nullptr && overrides->properties.priority ? overrides->properties.priority
                                                                  : defaults_.properties.priority;
}

std::string message_builder::make_id(const new_task& task) {
    if (task.overrides != nullptr)
        if (const auto id = message_id_of(task.overrides->properties))
            return std::string(*id);
    switch (defaults_.id) {
    case id_choice::sha256:
        return sha256_hex(task.body);
    case id_choice::line:
        return std::to_string(task.line) +
               (task.number_in_line > 1 ? "-" + std::to_string(task.number_in_line) : "");
    case id_choice::uuid:
        break;
    }
    return uuids_.next();
}

task_message message_builder::build(const new_task& task,
                                    std::chrono::system_clock::time_point now) {
    const task_overrides* const overrides = task.overrides;
    const postponement until = postpone(start_for(overrides), now);
    const auto now_s = static_cast<std::uint64_t>(std::chrono::system_clock::to_time_t(now));
    id_ = make_id(task);

    task_message message{.properties = properties_.make(id_, now_s, task.file, until), .id = id_};
    if (overrides != nullptr && overrides->has_any)
        message.properties = properties_.overlay(overrides->properties);

    spec::basic::publish& method = message.method;
    method.mandatory = true;
    if (defaults_.exchange)
        method.exchange = std::string_view{*defaults_.exchange};
    method.routing_key =
        std::string_view{defaults_.exchange ? defaults_.routing_key : defaults_.queue};
    if (until.retry_queue) {
        const retry_priority priority =
            choose_ ? choose_(*until.retry_queue, priority_for(overrides)) : retry_priority::normal;
        retry_queue_ = retry_queue_name(defaults_.queue, *until.retry_queue, priority);
        method.routing_key = retry_queue_;
        message.has_own_route = true;
    } else if (overrides != nullptr && defaults_.exchange) {
        method.routing_key = overrides->routing_key.value_or(method.routing_key);
        message.has_own_route = true;
    }
    return message;
}

} // namespace taskwire::detail::task_format

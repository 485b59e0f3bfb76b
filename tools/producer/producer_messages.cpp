#include <producer/producer.hpp>

#include <broker/message_copy.hpp>
#include <broker/queue_plan.hpp>
#include <producer/postponement.hpp>

/// A task becomes a message.
namespace taskwire::tools::producer {

task_start producer::start_for(const own_settings* own) const {
    return own != nullptr && own->start.is_given() ? own->start : start_of(options_);
}

std::optional<std::uint8_t> producer::priority_for(const own_settings* own) const {
    return own != nullptr && own->properties.priority ? own->properties.priority
                                                      : options_.properties.priority;
}

std::string producer::make_id(std::string_view body, std::uint64_t line) {
    switch (options_.id) {
    case id_choice::sha256:
        return sha256_hex(body);
    case id_choice::line:
        return std::to_string(line);
    case id_choice::uuid:
        break;
    }
    return uuids_.next();
}

template <class Body>
void producer::submit(Body body, tracked_task task, const own_settings* own) {
    const bool has_own = own != nullptr;
    const auto own_id = has_own ? message_id_of(own->properties) : std::nullopt;
    const std::string id = own_id ? std::string(*own_id) : make_id(body, task.line);
    last_line_ = task.line;
    task.size = body.size();
    const auto now = std::chrono::system_clock::now();
    const postponement until = postpone(start_for(own), now);
    const auto& common =
        properties_.make(id, static_cast<std::uint64_t>(std::chrono::system_clock::to_time_t(now)),
                         task.file, until);
    spec::basic::publish method = method_;
    std::string rung; // the tracker takes the task's own copy away
    if (until.rung) {
        rung = rung_of(options_.queue, *until.rung,
                       high_priority_.choose(*until.rung, priority_for(own)));
        method.routing_key = rung;
        task.routing_key = rung;
    } else if (has_own && options_.exchange) {
        method.routing_key = own->routing_key.value_or(method.routing_key);
        task.routing_key = method.routing_key;
    }
    if (options_.print != print_choice::none)
        task.id = id;
    const std::uint64_t key = tracker_.add(std::move(task));
    publisher_.publish(
        method, has_own && own->has_any ? properties_.overlay(own->properties) : common,
        std::move(body), [this, key](const publish_outcome& outcome) { on_outcome(key, outcome); });
}

template void producer::submit(std::string, tracked_task, const own_settings*);
template void producer::submit(std::string_view, tracked_task, const own_settings*);

} // namespace taskwire::tools::producer

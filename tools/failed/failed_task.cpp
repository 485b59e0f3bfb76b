#include <failed/failed_task.hpp>

#include <broker/message_copy.hpp>
#include <broker/message_id.hpp>
#include <broker/table_json.hpp>
#include <broker/task_line.hpp>

#include <fmt/chrono.h>

#include <ctime>
#include <string_view>

namespace taskwire::tools::failed {

namespace {

using json = nlohmann::ordered_json;

std::string text_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return std::string(found ? found->as_string().value_or("") : "");
}

std::optional<std::int64_t> integer_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return found ? found->as_integer() : std::nullopt;
}

std::uint64_t time_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    const auto time = found ? found->as_timestamp() : std::nullopt;
    return time ? time->seconds : 0;
}

/// The last time that a broker gave the message up: it lists that first.
std::optional<table_view> last_death(table_view headers) {
    const auto found = headers.find("x-death");
    const auto deaths = found ? found->as_array() : std::nullopt;
    if (!deaths || deaths->empty())
        return std::nullopt;
    return (*deaths->begin()).as_table();
}

std::string utc(std::uint64_t since_1970_s) {
    return fmt::format("{:%FT%TZ}", fmt::gmtime(static_cast<std::time_t>(since_1970_s)));
}

void add_properties(json& to, const spec::basic::properties& properties) {
    const auto add = [&to](const char* name, const auto& value) {
        if (value)
            to[name] = *value;
    };
    visit_shown_properties(properties, add);
    if (properties.timestamp)
        to["sent_at"] = utc(*properties.timestamp);
}

} // namespace

failed_task describe(const delivery& task) {
    const auto properties = task.properties();
    const table_view headers = properties.headers.value_or(table_view{});
    failed_task result;
    result.id = message_id_of(properties).value_or("");
    if (result.id.empty())
        result.id = sha256_hex(task.body());
    result.body_size = task.body().size();
    if (const auto attempts = integer_in(headers, "task-attempt"))
        result.attempts = static_cast<std::uint64_t>(*attempts);
    if (const auto status = integer_in(headers, "task-exit"))
        result.exit_status = static_cast<int>(*status);
    result.error = text_in(headers, "task-error");
    result.failed_at_s = time_in(headers, "task-failed-at");
    if (result.failed_at_s == 0)
        result.failed_at_s = time_in(headers, "task-first-failed-at");
    const auto death = result.error.empty() ? last_death(headers) : std::nullopt;
    if (death) {
        result.error = fmt::format("the broker gave it up in '{}': {}", text_in(*death, "queue"),
                                   text_in(*death, "reason"));
        result.failed_at_s = time_in(*death, "time");
    }
    return result;
}

bool belongs_to(const delivery& task, const std::string& queue) {
    const std::string own = text_in(task.properties().headers.value_or(table_view{}), "task-queue");
    return own.empty() || own == queue;
}

json to_json(const failed_task& task) {
    json object = json::object();
    object["id"] = task.id;
    object["failed_at"] = task.failed_at_s != 0 ? json(utc(task.failed_at_s)) : json(nullptr);
    object["attempts"] = task.attempts ? json(*task.attempts) : json(nullptr);
    object["exit"] = task.exit_status ? json(*task.exit_status) : json(nullptr);
    object["error"] = task.error;
    object["body_size"] = task.body_size;
    return object;
}

json details_of(const delivery& task) {
    const auto properties = task.properties();
    json object = to_json(describe(task));
    add_properties(object, properties);
    json headers = tools::to_json(properties.headers.value_or(table_view{}));
    headers.erase(std::string(sequence_header)); // ours
    object["headers"] = std::move(headers);
    return object;
}

} // namespace taskwire::tools::failed
